//! Roles that a fault can name in place of a machine, in clusters with automatic failover.
//!
//! A role is resolved to a machine when the fault is injected. A fault on a role that no machine has does nothing.

use serde_json::Value;

use super::{Fault, Roles};
use crate::checkers::Violation;
use crate::world::{NodeId, Verdict, World};

/// The broker that won its replica group's last election of a master, even if it has died since.
pub const MASTER: &str = "@master";
/// The previous master: the broker that won its replica group's election before the last one.
pub const FORMER: &str = "@former";
/// The first of a replica group's slaves, in this order: members of the in-sync set that have not crashed since they
/// joined it, then the rest of the in-sync set, then all others.
pub const SLAVE: &str = "@slave";
/// The last of a replica group's slaves, when those in the in-sync set come first (see [`SLAVE`]). Learners, whose
/// acknowledgements do not count towards the quorum, are left out.
pub const LAST_SLAVE: &str = "@last-slave";
/// The controller that was last voted the leader.
pub const LEADER: &str = "@leader";
/// A controller other than the leader.
pub const FOLLOWER: &str = "@follower";
/// The machine on which the fault's trigger has fired.
pub const HERE: &str = "@here";

/// The name of a role in the replica group of this index: `@master` for the first, `@master/1` for the second.
pub fn of(role: &str, broker: usize) -> String {
    match broker {
        0 => role.to_owned(),
        _ => format!("{role}/{broker}"),
    }
}

/// Rejects a fault that names a misspelt role, which no machine would ever have.
pub(super) fn validate(fault: &Fault, brokers: usize) -> anyhow::Result<()> {
    const ALL: [&str; 7] = [MASTER, FORMER, SLAVE, LAST_SLAVE, LEADER, FOLLOWER, HERE];
    let mut unknown = None;
    fault.with_values(&mut |_, value| {
        let exists = |name: &str| {
            let (role, broker) = name.split_once('/').unwrap_or((name, "0"));
            ALL.contains(&role) && broker.parse().is_ok_and(|broker: usize| broker < brokers)
        };
        let wrong = value.as_str().filter(|name| name.starts_with('@') && !exists(name));
        unknown = wrong.map(str::to_owned).or(unknown.take());
    });
    unknown.map_or(Ok(()), |role| Err(anyhow::anyhow!("there is no role {role:?}; the roles are {}", ALL.join(", "))))
}

/// Fails if a fault names a machine that is neither `planned` nor in the world. Such a fault does nothing, so its run would
/// pass without having tested anything.
pub(crate) fn names_machines(fault: &Fault, world: &World, planned: &[String]) -> Verdict {
    let exists = |name: &str| planned.iter().any(|it| it == name) || world.find(name).is_some();
    let Some(name) = unknown_machine(fault, exists) else { return Ok(()) };
    let machines = Vec::from_iter(world.nodes_by_name().into_keys()).join(", ");
    Err(Violation::new(
        "faults name machines of the run",
        format!("there is no machine {name:?}; the run has {machines}"),
    ))
}

/// The first name in a fault that is neither a role nor a machine for which `exists` holds.
fn unknown_machine(fault: &Fault, exists: impl Fn(&str) -> bool) -> Option<String> {
    const FIELDS: [&str; 7] = ["machine", "other", "from", "to", "a", "b", "part"];
    let mut unknown = None;
    fault.with_values(&mut |field, value| {
        let name = value.as_str().filter(|name| FIELDS.contains(&field) && !name.starts_with('@'));
        unknown = unknown.take().or(name.filter(|name| !exists(name)).map(str::to_owned));
    });
    unknown
}

/// The machine of a name or a role.
pub fn find(world: &World, name: &str) -> Option<NodeId> {
    world.find(name).or_else(|| holder(&*world.roles()?, name))
}

fn holder(roles: &dyn Roles, name: &str) -> Option<NodeId> {
    let (role, broker) = name.split_once('/').unwrap_or((name, "0"));
    roles.holder(role, broker.parse().ok()?)
}

/// The fault with machines in place of its roles.
pub(super) fn cast(fault: &Fault, world: &World, roles: &dyn Roles, here: NodeId) -> Fault {
    fault.with_values(&mut |_, value| {
        let Some(name) = value.as_str().filter(|name| name.starts_with('@')) else { return };
        let node = if name == HERE { (here != NodeId::WORLD).then_some(here) } else { holder(roles, name) };
        if let Some(node) = node {
            *value = world.name(node).into();
        }
    })
}

impl Fault {
    /// Whether `struck` equals this fault once its roles, such as `@master`, are replaced by some machines.
    pub(crate) fn can_strike_as(&self, struck: &Fault) -> bool {
        let mut cast = Vec::new();
        struck.with_values(&mut |_, value| cast.push(value.clone()));
        let mut cast = cast.into_iter();
        let with_machines = self.with_values(&mut |_, value| {
            let machine = cast.next().filter(Value::is_string);
            if let Some(machine) = machine.filter(|_| value.as_str().is_some_and(|name| name.starts_with('@'))) {
                *value = machine;
            }
        });
        with_machines == *struck
    }

    /// A copy of the fault in which `change` was applied to each number and string. `change` also gets the name of the
    /// field.
    pub(crate) fn with_values(&self, change: &mut dyn FnMut(&str, &mut Value)) -> Fault {
        let mut value = serde_json::to_value(self).expect("faults are plain data");
        visit("", &mut value, change);
        serde_json::from_value(value).expect("a change keeps the types")
    }
}

fn visit(field: &str, value: &mut Value, change: &mut dyn FnMut(&str, &mut Value)) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| visit(field, item, change)),
        Value::Object(fields) => fields.iter_mut().for_each(|(field, item)| visit(field, item, change)),
        plain => change(field, plain),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::ProcessFault;

    #[test]
    fn a_misspelt_machine_is_found() {
        let unknown = |name: &str| {
            let kill = Fault::Process(ProcessFault::Kill { machine: name.into(), down_us: 1 });
            unknown_machine(&kill, |name| name == "broker-0")
        };
        assert_eq!(["broker-0", "@master", "brokr-0"].map(unknown), [None, None, Some("brokr-0".to_owned())]);
    }

    #[test]
    fn a_misspelt_role_is_refused() {
        let is_valid =
            |name: &str| validate(&Fault::Process(ProcessFault::Kill { machine: name.into(), down_us: 1 }), 2).is_ok();
        assert_eq!(["@master/1", "broker-0", "@mastr", "@master/2"].map(is_valid), [true, true, false, false]);
    }
}
