//! Holds the state that later layers keep for a whole run, such as the armed triggers: one value of each type.

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::sync::Arc;

use super::World;

pub(super) type Extensions = BTreeMap<TypeId, Arc<dyn Any + Send + Sync>>;

impl World {
    /// This world's value of type `T`. The first call creates it.
    pub(crate) fn extension<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let mut extensions = self.0.extensions.lock();
        let value = extensions.entry(TypeId::of::<T>()).or_insert_with(|| Arc::new(T::default()));
        value.clone().downcast().expect("a value is stored under its own type")
    }
}
