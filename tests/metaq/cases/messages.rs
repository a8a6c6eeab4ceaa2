//! What a broker accepts, it serves.
