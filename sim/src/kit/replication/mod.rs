//! Steps and checks for masters with slaves in fixed roles.

pub(crate) mod calm;
pub(crate) mod copies;
pub(crate) mod ending;
pub(crate) mod lag;
pub(crate) mod one_master;
pub(crate) mod settings;
pub(crate) mod slaves;
