//! Maps for millions of entries, which grow in short steps and give memory back when entries go, and a way to fill
//! a small `BTreeMap`.

mod collect;
mod name_map;
mod packed_map;

pub(crate) use collect::CollectMap;
pub(crate) use name_map::NameMap;
pub(crate) use packed_map::PackedMap;
