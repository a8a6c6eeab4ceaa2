//! The kinds of events that a run records. Checkers and triggers tell events apart by these, never by their text.

macro_rules! events {
    ($(#[$doc:meta])* $visibility:vis $kind:ident { $($variant:ident = $name:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        $visibility enum $kind {
            $(#[doc = concat!("`", $name, "` in a trace.")] $variant,)*
        }

        impl $kind {
            /// The name that goes into a run's hash, and that a trace shows unless it has a template.
            $visibility const fn name(self) -> &'static str {
                match self {
                    $($kind::$variant => $name,)*
                }
            }
        }
    };
}

events! {
    /// The kind of a recorded event. The templates in `transcript/events.rs` show the arguments of most kinds.
    pub What {
        Sending = "sending",
        Acknowledged = "acknowledged",
        Scheduled = "scheduled",
        Refused = "refused",
        Unknown = "unknown",
        Prepared = "prepared",
        Deciding = "deciding",
        Decided = "decided",
        KeptAside = "kept aside",
        HandedBack = "handed back",
        Consumed = "consumed",
        Found = "found",
        History = "history",
        Answered = "answered",
        Done = "done",
        NetListen = "net listen",
        NetConnect = "net connect",
        NetAccept = "net accept",
        NetRefused = "net refused",
        NetNoAnswer = "net no answer",
        NetNoSocket = "net no socket",
        NetData = "net data",
        NetUnwanted = "net unwanted",
        NetEnd = "net end",
        NetReset = "net reset",
        NetGaveUp = "net gave up",
        FrameDropped = "frame dropped",
        FrameDelayed = "frame delayed",
        FrameDoubled = "frame doubled",
        FrameDamaged = "frame damaged",
        DiskCreate = "disk create",
        DiskRename = "disk rename",
        DiskRemove = "disk remove",
        DiskRead = "disk read",
        DiskBlocks = "disk blocks",
        DiskWrite = "disk write",
        DiskStore = "disk store",
        DiskLength = "disk length",
        DiskAllocate = "disk allocate",
        DiskSync = "disk sync",
        DiskSyncDir = "disk sync dir",
        DiskSyncFailed = "disk sync failed",
        DiskSyncTellsOfAFailure = "disk sync tells of a failure",
        DiskFull = "disk full",
        DiskError = "disk error",
        Fault = "fault",
        Violated = "violated",
        Healing = "healing",
        Killed = "killed",
        PowerCut = "power cut",
        OsCrash = "os crash",
        Restarted = "restarted",
        Paused = "paused",
        Resumed = "resumed",
        AskedToStop = "asked to stop",
        Stopped = "stopped",
        Ended = "ended",
        Promoted = "promoted",
        ClockShifted = "clock shifted",
        ClockStepped = "clock shifted",
        ClockDisturbed = "clock disturbed",
        Link = "link",
        LinkQuality = "link quality",
        FrameRule = "frame rule",
        PortBarred = "port barred",
        NamesFail = "names fail",
        NamesSlow = "names slow",
        NameMisleads = "name misleads",
        SocketsLimited = "sockets limited",
        BacklogLimited = "backlog limited",
        WindowLimited = "window limited",
        NetForgotten = "net forgotten",
        NetResetBoth = "net reset both",
        DiskStalls = "disk stalls",
        DiskCapacity = "disk capacity",
        DiskRots = "disk rots",
        DiskWillFail = "disk will fail",
        DiskWriteBackFailed = "disk write-back failed",
        DiskFault = "disk fault",
        DiskSectorBad = "disk sector bad",
        DiskLostAFile = "disk lost a file",
        DiskLostHalfAFile = "disk lost half a file",
        DiskReplaced = "disk replaced",
        DisksSwapped = "disks swapped",
        Mark = "mark",
        Step = "step",
        Asked = "asked",
        Repair = "repair",
        NameserverServes = "nameserver serves",
        BrokerServes = "broker serves",
        AForeignFileFillsTheDisk = "a foreign file fills the disk",
        PortFiltered = "port filtered",
        LargePacketsLost = "large packets lost",
        NameShared = "name shared",
        LogsAreEqual = "logs are equal",
        RoutesAreTrue = "routes are true",
        Group = "group:",
        WorkloadBegins = "workload begins",
        BucketPut = "bucket put",
        BucketGet = "bucket get",
        BucketDelete = "bucket delete",
        BucketList = "bucket list",
        TheRunEnds = "the run ends",
    }
}

events! {
    /// The fault of a [`What::DiskFault`], whose text argument is this name.
    pub(crate) DriveFault {
        ColdPageCache = "cold page cache",
        DirectorySyncs = "directory syncs",
        Reads = "reads",
        Writes = "writes",
        Renames = "renames",
        OpenFiles = "open files",
        NewNames = "new names",
        Slowness = "slowness",
        Burst = "burst",
        Lies = "lies",
        Misdirected = "misdirected",
        LostWrites = "lost writes",
    }
}
