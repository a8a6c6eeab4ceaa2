//! Apache RocketMQ's keys that are accepted with any value. They tune parts that metaq does not have, or they are options of
//! a feature whose switch is refused. Each string lists keys, separated by white space.

pub(super) const BOTH: &[&str] = &[
    // The installation and Netty.
    "channelNotActiveInterval clientAsyncSemaphoreValue clientCallbackExecutorThreads clientChannelMaxIdleTimeSeconds
     clientCloseSocketIfTimeout clientOnewaySemaphoreValue clientPooledByteBufAllocatorEnable clientSocketRcvBufSize
     clientSocketSndBufSize clientWorkerThreads connectTimeoutMillis disableCallbackExecutor disableNettyWorkerGroup
     enableReconnectForGoAway enableShutdownGracefully enableTransparentRetry isScanAvailableNameSrv
     maxReconnectIntervalTimeSeconds rocketmqHome scanAvailableNameSrv serverAsyncSemaphoreValue
     serverCallbackExecutorThreads serverNettyWorkerGroupEnable serverOnewaySemaphoreValue
     serverPooledByteBufAllocatorEnable serverSelectorThreads serverSocketBacklog serverSocketRcvBufSize
     serverSocketSndBufSize serverWorkerThreads shutdownWaitTimeSeconds useEpollNativeSelector
     writeBufferHighWaterMark writeBufferLowWaterMark",
    // Encrypted keys are refused, and client certificates are always verified.
    "tls.client.keyPassword tls.server.authClient tls.server.keyPassword",
];

pub(super) const NAME_SERVER: &[&str] = &[
    // Threads, queues and connections.
    "clientRequestThreadPoolNums clientRequestThreadPoolQueueCapacity defaultThreadPoolNums
     defaultThreadPoolQueueCapacity productEnvName serverChannelMaxIdleTimeSeconds unRegisterBrokerQueueCapacity",
    // Options of the controller.
    "controllerDLegerGroup controllerDLegerPeers controllerDLegerSelfId controllerRequestThreadPoolQueueCapacity
     controllerStorePath controllerThreadPoolNums controllerType electMasterMaxRetryCount enableElectUncleanMaster
     isProcessReadEvent jRaftControllerRPCAddr jRaftElectionTimeoutMs jRaftGroupId jRaftInitConf
     jRaftScanWaitTimeoutMs jRaftServerId jRaftSnapshotIntervalSecs mappedFileSize metricGrpcExporterIntervalInMills
     metricGrpcExporterTimeOutInMills metricLoggingExporterIntervalInMills metricsGrpcExporterHeader
     metricsGrpcExporterTarget metricsInDelta metricsLabel metricsPromExporterHost metricsPromExporterPort
     notifyBrokerRoleChanged processReadEvent scanInactiveMasterInterval",
];

pub(super) const BROKER: &[&str] = &[
    // Caches and the database of access control.
    "aclCacheExpiredSecond aclCacheMaxNum aclCacheRefreshSecond authConfigPath clusterName configName
     statefulAuthenticationCacheExpiredSecond statefulAuthenticationCacheMaxNum statefulAuthorizationCacheExpiredSecond
     statefulAuthorizationCacheMaxNum userCacheExpiredSecond userCacheMaxNum userCacheRefreshSecond",
    // Tuning that RocketMQ 5.5.1 has added.
    "batchDeleteSubscriptionGroupMaxRate batchDeleteTopicMaxRate correctMinOffsetMadviseEnable liteEventCapacityCacheTtlMs
     maxCheckMessageReuseBufferSize metricsExportBatchMaxConcurrent metricsExportBatchSplitEnabled
     metricsExportOtelMemoryMode popOrderLockTimerTickMs popOrderLockTimerTicksPerWheel popRocksdbBlockCacheSize
     popRocksdbWriteBufferSize rocksdbCQSelectiveDoubleWriteEnable rocksdbMaxSizeAmplificationPercent",
    // Options of controller mode, DLedger, acting masters and broker containers.
    "brokerContainer brokerElectionPriority brokerNotActiveTimeoutMillis
     checkSyncStateSetPeriod dLegerGroup dLegerPeers dLegerSelfId
     enableAutoInSyncReplicas enableBatchPush enableRemoteEscape fetchControllerAddrByDnsLookup forwardTimeout
     haSendHeartbeatInterval inBrokerContainer isBrokerContainer isEnableBatchPush
     isInBrokerContainer maxChecksumRange preferredLeaderId sendHeartbeatTimeoutMillis skipPreOnline
     storePathBrokerIdentity storePathDLedgerCommitLog storePathEpochFile syncBrokerMemberGroupPeriod
     syncBrokerMetadataPeriod syncControllerMetadataPeriod syncFromLastFile syncMasterFlushOffsetWhenStartup
     totalReplicas",
    // Options of RocksDB, light message queues, lite topics and compaction.
    "batchWriteKvCqSize bottomMostCompressionTypeForConsumeQueueStore cleanRocksDBDirtyCQIntervalMin
     combineAssignOffsetCQType combineCQEnableCheckSelf combineCQLoadingCQTypes combineCQMaxExtraSearchCommitLogFiles
     combineCQPreferCQType combineCQUseRocksdbForLmq compactionCqMappedFileSize compactionMappedFileSize
     compactionScheduleInternal compactionThreadNum enableCompaction enableLiteEventMode enableLitePopLog
     enableLmqQuota enableLmqStats enableRocksDBLog iteratorWhenUseRocksdbConsumeQueue liteEventCheckInterval
     liteEventFullDispatchDelayTime liteEventFullDispatchDelayTimeForWildcardGroup liteLagCountMetricsEnable
     liteLagLatencyCollectEnable liteLagLatencyMetricsEnable liteLagLatencyTopK liteSubscriptionCheckInterval
     liteSubscriptionCheckTimeoutMills liteTtlCheckInterval maxClientEventCount
     maxOffsetMapSize maxRocksDBIndexQueryDays memTableFlushInterval memTableFlushIntervalMs
     persistConsumerOffsetIncrementally realTimePersistRocksDBConfig rocksdbCompressionType
     rocksdbFlushWalFrequency rocksdbWalFileRollingThreshold statRocksDBCQIntervalSec timerRocksDBPrecisionMs
     timerRocksDBRollIntervalHours timerRocksDBRollMaxTps timerRocksDBRollRangeHours timerRocksDBStopScan
     timerRocksDBTimeExpiredMaxTps transactionCheckRocksdbCoreThreads transactionCheckRocksdbMaxThreads
     transactionCheckRocksdbQueueCapacity transferMetadataJsonToRocksdb transferOffsetJsonToRocksdb
     useSeparateStorePathForRocksdbCQ useSingleRocksDBForAllConfigs",
    // Threads, their queues and their locks.
    "ackMessageThreadPoolNums ackThreadPoolQueueCapacity adminBrokerThreadPoolNums adminBrokerThreadPoolQueueCapacity
     batchDispatchRequestThreadPoolNums brokerFastFailureEnable clientManagerThreadPoolQueueCapacity
     clientManageThreadPoolNums consumerManagerThreadPoolQueueCapacity consumerManageThreadPoolNums debugLockEnable
     dispatchCqThreads dispatchFromSenderThread enableBuildConsumeQueueConcurrently endTransactionPoolQueueCapacity
     endTransactionThreadPoolNums heartbeatThreadPoolNums heartbeatThreadPoolQueueCapacity
     litePullMessageThreadPoolNums litePullThreadPoolQueueCapacity loadBalanceProcessorThreadPoolNums
     loadBalanceThreadPoolQueueCapacity processReplyMessageThreadPoolNums pullMessageThreadPoolNums
     pullThreadPoolQueueCapacity putMessageFutureThreadPoolNums putThreadPoolQueueCapacity queryMessageThreadPoolNums
     queryThreadPoolQueueCapacity recoverConcurrently recoverThreadPoolNums replyThreadPoolQueueCapacity
     sendMessageThreadPoolNums sendThreadPoolQueueCapacity spinLockCollisionRetreatOptimalDegree
     timerGetMessageThreadNum timerPutMessageThreadNum topicQueueLockNum useABSLock useReentrantLockWhenPutMessage
     waitTimeMillsInAckQueue waitTimeMillsInAdminBrokerQueue waitTimeMillsInHeartbeatQueue
     waitTimeMillsInLitePullQueue waitTimeMillsInPullQueue waitTimeMillsInSendQueue waitTimeMillsInTransactionQueue",
    // POP consumption and assignment by the broker.
    "appendAckAsync appendCkAsync enableNotifyAfterPopOrderLockRelease
     enableNotifyBeforePopCalculateLag enablePopBatchAck enablePopBufferMerge enablePopLog enablePopMessageThreshold
     enablePopMetrics enableRetryTopicV2 enableSkipLongAwaitingAck initPopOffsetByCheckMsgInMem
     loadBalancePollNameServerInterval maxMessageFilterNumForNotification maxPopPollingSize popCkMaxBufferSize
     popCkOffsetMaxQueueSize popCkStayBufferTime popCkStayBufferTimeOut popConsumerFSServiceInit
     popConsumerKVServiceEnable popConsumerKVServiceInit popConsumerKVServiceLog popFromRetryProbability
     popFromRetryProbabilityForPriority popInflightMessageThreshold popLongPollingForceNotifyInterval
     popPollingMapExpireTimeSeconds popPollingMapSize popPollingSize popResponseReturnActualRetryTopic
     popReviveConcurrency popReviveMaxAttemptTimes popReviveMaxReturnSizePerRead popReviveSkipIfGroupAbsent
     retrieveMessageFromPopRetryTopicV1 reviveAckWaitMs reviveInterval reviveMaxSlow reviveScanTime
     skipWhenCKRePutReachMaxTimes useMessageFilterForNotification useSeparateRetryQueue",
    // Metrics, statistics and logs.
    "accountStatsEnable accountStatsPrintZeroValues autoDeleteUnusedStats commercialBaseCount commercialBigCount
     commercialEnable commercialSizePerMsg commercialTimerCount commercialTransCount diskFallRecorded
     enableConnectionMetrics enableDetailStat enableLagAndDlqMetrics enableMessageStoreMetrics enableRemotingMetrics
     enableRequestMetrics enableScheduleMessageStats enableStatsMetrics enableTransactionMetrics estimateAccumulation
     isolateLogEnable maxConsumeQueueScan maxStatsIdleTimeInMinutes metricGrpcExporterIntervalInMills
     metricGrpcExporterTimeOutInMills metricLoggingExporterIntervalInMills metricsExportBatchMaxDataPoints
     metricsGrpcExporterHeader metricsGrpcExporterTarget metricsInDelta metricsLabel metricsOtelCardinalityLimit
     printChannelGroups printChannelGroupsMinNum sampleCountThreshold
     timerCheckMetricsWhen timerEnableCheckMetrics timerMetricSmallThreshold transactionMetricFlushInterval",
    // Internals of Apache's timer and delay levels.
    "appendTopicForTimerDeleteKey enableScheduleAsyncDeliver mappedFileSizeTimerLog
     scheduleAsyncDeliverMaxPendingLimit scheduleAsyncDeliverMaxResendNum2Blocked timerColdDataCheckIntervalMs
     timerCongestNumEachSlot timerEnableDisruptor timerEnableRetryUntilSuccess timerFlushIntervalMs
     timerInterceptDelayLevel timerProgressLogIntervalMs timerRecallToTimelineEnable timerRecallToTimeWheelEnable
     timerReputServiceCorePoolSize timerReputServiceMaxPoolSize timerReputServiceQueueCapacity timerRollWindowSlot
     timerSkipUnknownError timerWarmEnable timerWheelSnapshotFlush timerWheelSnapshotIntervalMs",
    // Filter bitmaps and cold reads.
    "accessMessageInMemoryHotRatio bitMapLengthConsumeQueueExt cgColdReadThreshold coldCtrStrategyEnable
     coldDataFlowControlEnable coldDataScanEnable enableCalcFilterBitMap expectConsumerNumUseFilter
     filterDataCleanTimeSpan filterSupportRetry globalColdReadThreshold mappedFileSizeConsumeQueueExt
     maxErrorRateOfBloomFilter maxFilterMessageSize sampleSteps usePIDColdCtrStrategy",
    // Flushing, mapping, recovery and clean-up of Apache's store, and its replication.
    "autoMessageVersionOnTopicLen checkCommitLogOffsetOnRecover checkCRCOnRecover cleanSwapedMapInterval
     commitCommitLogLeastPages commitCommitLogThoroughInterval commitIntervalCommitLog commitLogForceSwapMapInterval
     commitLogRecoverMaxNum commitLogSwapMapInterval commitLogSwapMapReserveFileNum
     correctLogicMinOffsetForceInterval correctLogicMinOffsetSleepInterval dataReadAheadEnable defaultQueryMaxNum
     deleteCommitLogFilesInterval deleteConsumeQueueFilesInterval deleteFileBatchMax destroyMapedFileIntervalForcibly
     disappearTimeAfterStart dispatchCqCacheNum enableAcceleratedRecovery enableAsyncReput enableCleanExpiredOffset
     enabledAppendPropCRC enableLogConsumeQueueRepeatedlyBuildWhenRecover enableRunningFlagsInFlush
     fastFailIfNoBufferInStorePool
     flushCommitLogLeastPages flushCommitLogThoroughInterval flushCommitLogTimed flushConsumeQueueLeastPages
     flushConsumeQueueThoroughInterval flushIntervalConsumeQueue flushLeastPagesWhenWarmMapedFile
     haHousekeepingInterval haSlaveFallbehindMax indexFileReadEnable indexFileWriteEnable
     logicalDiskSpaceCleanForciblyThreshold logicQueueForceSwapMapInterval logicQueueSwapMapInterval
     logicQueueSwapMapReserveFileNum mappedFileSwapEnable mapperFileSizeBatchConsumeQueue maxAsyncPutMessageRequests
     maxBatchDeleteFilesNum maxMsgsNumBatch maxRecoveryCommitlogFiles maxSlaveResendLength maxTopicLength
     messageIndexSafe osPageCacheBusyTimeOutMills pullBatchMaxMessageCount putConsumeQueueDataByFileChannel
     putMessageTimeout putMsgIndexHightWater readUnCommitted recheckReputOffsetFromCq redeleteHangedFileInterval
     replicasPerDiskPartition searchBcqByCacheEnable sharedByteBufferNum transientStorePoolEnable
     transientStorePoolSize transWriteOriginTransHalfEnable travelCqFileNumWhenGetMessage wakeCommitWhenPutMessage
     wakeFlushWhenPutMessage warmMapedFileEnable writeWithoutMmap",
    // Registration, clients and other tuning of the broker.
    "asyncSendEnable broadcastOffsetExpireMaxSecond broadcastOffsetExpireSecond channelExpiredTimeout
     cleanOfflineBrokerInterval clearRetryTopicWhenDeleteTopic compatibleWithOldNameSrv consumerFallbehindThreshold
     disableConsumeIfConsumerReadSlowly enableBroadcastOffsetStore enableFastChannelEventProcess
     enableMixedMessageType enableNetWorkFlowControl enableSingleTopicRegister enableSplitMetadata
     enableSplitRegistration fetchNamesrvAddrInterval flushConsumerOffsetHistoryInterval forceRegister highSpeedMode
     maxDelayTime notifyConsumerIdsChangedEnable splitMetadataSize splitRegistrationSize transactionOpBatchInterval
     transactionOpMsgMaxSize transferMsgByHeap updateNameServerAddrPeriod useStaticSubscription",
    // Threads, queues and caches of Apache's proxy.
    "aclCacheExpiredSeconds aclCacheRefreshSeconds consumerProcessorThreadPoolNums
     consumerProcessorThreadPoolQueueCapacity grpcBossLoopNum grpcClientManagerThreadPoolNums
     grpcClientManagerThreadQueueCapacity grpcConsumerThreadPoolNums grpcConsumerThreadQueueCapacity
     grpcProducerThreadPoolNums grpcProducerThreadQueueCapacity grpcRouteThreadPoolNums grpcRouteThreadQueueCapacity
     grpcThreadPoolNums grpcThreadPoolQueueCapacity grpcTransactionThreadPoolNums grpcTransactionThreadQueueCapacity
     grpcWorkerLoopNum heartbeatSyncerThreadPoolNums heartbeatSyncerThreadPoolQueueCapacity metadataThreadPoolNums
     metadataThreadPoolQueueCapacity printThreadPoolStatusInMillis producerProcessorThreadPoolNums
     producerProcessorThreadPoolQueueCapacity remotingDefaultThreadPoolNums remotingDefaultThreadPoolQueueCapacity
     remotingHeartbeatThreadPoolNums remotingHeartbeatThreadPoolQueueCapacity remotingPullMessageThreadPoolNums
     remotingPullThreadPoolQueueCapacity remotingSendMessageThreadPoolNums remotingSendThreadPoolQueueCapacity
     remotingTopicRouteThreadPoolNums remotingTopicRouteThreadPoolQueueCapacity remotingUpdateOffsetThreadPoolNums
     remotingUpdateOffsetThreadPoolQueueCapacity remotingWaitTimeMillsInDefaultQueue
     remotingWaitTimeMillsInHeartbeatQueue remotingWaitTimeMillsInPullQueue remotingWaitTimeMillsInSendQueue
     remotingWaitTimeMillsInTopicRouteQueue remotingWaitTimeMillsInUpdateOffsetQueue renewMaxThreadPoolNums
     renewThreadPoolNums renewThreadPoolQueueCapacity subscriptionGroupConfigCacheExpiredInSeconds
     subscriptionGroupConfigCacheExpiredSeconds subscriptionGroupConfigCacheMaxNum
     subscriptionGroupConfigCacheRefreshSeconds topicConfigCacheExpiredInSeconds topicConfigCacheExpiredSeconds
     topicConfigCacheMaxNum topicConfigCacheRefreshSeconds topicRouteServiceCacheExpiredInSeconds
     topicRouteServiceCacheExpiredSeconds topicRouteServiceCacheMaxNum topicRouteServiceCacheRefreshSeconds
     topicRouteServiceThreadPoolNums topicRouteServiceThreadPoolQueueCapacity transactionHeartbeatThreadPoolNums
     transactionHeartbeatThreadPoolQueueCapacity userCacheExpiredSeconds userCacheRefreshSeconds",
    // Names and timers of Apache's proxy, and the settings that it suggests to SDKs.
    "channelExpiredInSeconds contextExpiredInSeconds defaultInvisibleTimeMills detectInterval detectTimeout
     enableAclRpcHookForClusterMode enableBatchAck enableGrpcEpoll enablePrintJstack enableRemotingLocalProxyGrpc
     grpcClientConsumerLongPollingBatchSize grpcClientConsumerLongPollingTimeoutMillis
     grpcClientConsumerMaxLongPollingTimeoutMillis grpcClientConsumerMinLongPollingTimeoutMillis
     grpcClientIdleTimeMills grpcClientProducerBackoffInitialMillis grpcClientProducerBackoffMaxMillis
     grpcClientProducerBackoffMultiplier grpcClientProducerMaxAttempts grpcMaxInboundMessageSize
     grpcProxyRelayRequestTimeoutInSeconds grpcShutdownTimeSeconds heartbeatSyncerTopicClusterName
     heartbeatSyncerTopicName invisibleTimeMillisWhenClear localProxyConnectTimeoutMs localServeAddr
     lockTimeoutMsInHandleGroup longPollingReserveTimeInMillis maxRenewRetryTimes metricCollectorAddress
     metricCollectorMode namesrvDomainSubgroup printJstackInMillis proxyClusterName proxyMode proxyName
     remotingListenPort renewAheadTimeMillis renewSchedulePeriodMillis renewSliceTimeMillis rocketMQClusterName
     rocketmqMQClientNum sendLatencyEnable startDetectorEnable tlsCertWatchIntervalMs transactionDataExpireMillis
     transactionDataExpireScanPeriodMillis transactionDataMaxNum transactionDataMaxWaitClearMillis
     transactionHeartbeatBatchNum transactionHeartbeatPeriodSecond useEndpointPortFromRequest",
];
