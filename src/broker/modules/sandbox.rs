//! A module in wasmi's interpreter, within limits of memory and fuel.

use wasmi::{
    CompilationMode, Config, Engine, Error, Linker, Memory, Module, Store, StoreLimits, StoreLimitsBuilder, TypedFunc,
};

use super::{Decision, FUEL, ModuleError};

/// The limit on a module's linear memory: room for the largest usual message, and for the stack that compilers give a
/// module.
const MEMORY_BYTES_MAX: usize = 8 << 20;
/// The most entries in a module's function table.
const TABLE_ELEMENTS_MAX: usize = 10_000;
/// Copying this many bytes into a module costs one unit of fuel.
const BYTES_PER_FUEL: u64 = 16;

pub(super) struct Sandbox {
    module: Module,
    /// The running instance. A failure may leave its memory in any state, so it is dropped, and the next message gets a
    /// new one.
    instance: Option<Box<Instance>>,
}

struct Instance {
    store: Store<StoreLimits>,
    memory: Memory,
    room: TypedFunc<u32, u32>,
    matches: TypedFunc<(u32, u32, u32, i32), i32>,
}

impl Sandbox {
    pub(super) fn new(wasm: &[u8]) -> Result<Sandbox, ModuleError> {
        let mut config = Config::default();
        // Compile eagerly: lazy compilation would be charged to the first message's fuel.
        config.consume_fuel(true).compilation_mode(CompilationMode::Eager).ignore_custom_sections(true);
        let invalid = |error: Error| ModuleError::Invalid(error.to_string());
        let engine = Engine::new(&config);
        // Validate first: wasmi's translator panics on instructions after a function's end before its own validation
        // notices them.
        let module = Module::validate(&engine, wasm).and_then(|()| Module::new(&engine, wasm)).map_err(invalid)?;
        if let Some(import) = module.imports().next() {
            let from = import.module();
            let name = import.name();
            return Err(ModuleError::Invalid(format!(
                "it imports `{from}.{name}`; a filter module must not import anything"
            )));
        }
        let instance = Instance::new(&module).map_err(invalid)?;
        Ok(Sandbox { module, instance: Some(instance) })
    }

    /// Runs the module on one message. `parts` are the subscription's argument, the message's properties and its body.
    pub(super) fn decide(&mut self, parts: [&[u8]; 3], sys_flag: i32) -> Result<Decision, Error> {
        let mut instance = self.instance.take().map_or_else(|| Instance::new(&self.module), Ok)?;
        let decision = instance.decide(parts, sys_flag)?;
        self.instance = Some(instance);
        Ok(decision)
    }
}

impl Instance {
    fn new(module: &Module) -> Result<Box<Instance>, Error> {
        let limits = StoreLimitsBuilder::new().memories(1).memory_size(MEMORY_BYTES_MAX);
        let mut store = Store::new(module.engine(), limits.tables(1).table_elements(TABLE_ELEMENTS_MAX).build());
        store.limiter(|limits| limits);
        store.set_fuel(FUEL)?;
        let instance = Linker::new(module.engine()).instantiate_and_start(&mut store, module)?;
        let lacks = |what: &str| Error::new(format!("it does not export `{what}`"));
        let memory = instance.get_memory(&store, "memory").ok_or_else(|| lacks("memory"))?;
        let room = instance.get_typed_func(&store, "room").map_err(|_| lacks("room(i32) -> i32"))?;
        let matches =
            instance.get_typed_func(&store, "matches").map_err(|_| lacks("matches(i32, i32, i32, i32) -> i32"))?;
        Ok(Box::new(Instance { store, memory, room, matches }))
    }

    fn decide(&mut self, parts: [&[u8]; 3], sys_flag: i32) -> Result<Decision, Error> {
        // Each part came in a frame, so the sum is far below 4 GiB.
        let [argument, properties, body] = parts.map(|part| part.len() as u32);
        let bytes = argument + properties + body;
        self.store.set_fuel(FUEL.saturating_sub(u64::from(bytes) / BYTES_PER_FUEL))?;
        let mut at = self.room.call(&mut self.store, bytes)? as usize;
        for part in parts {
            self.memory.write(&mut self.store, at, part)?;
            at += part.len();
        }
        let wanted = self.matches.call(&mut self.store, (argument, properties, body, sys_flag))? != 0;
        Ok(Decision { wanted, fuel: FUEL - self.store.get_fuel()? })
    }
}
