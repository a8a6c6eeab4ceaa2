//! Maps for millions of entries. They grow in short steps, and give memory back when entries go.

mod name_map;
mod packed_map;

pub(crate) use name_map::NameMap;
pub(crate) use packed_map::PackedMap;
