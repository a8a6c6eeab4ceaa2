//! Store folders that a broker locks, opens or refuses.
