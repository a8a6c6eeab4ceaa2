//! A build without the feature `filter-modules` has no interpreter, and takes no module.

use super::{Decision, ModuleError};

pub(super) enum Sandbox {}

impl Sandbox {
    pub(super) fn new(_wasm: &[u8]) -> Result<Sandbox, ModuleError> {
        Err(ModuleError::NotBuiltIn)
    }

    pub(super) fn decide(&mut self, _parts: [&[u8]; 3], _sys_flag: i32) -> Result<Decision, String> {
        match *self {}
    }
}
