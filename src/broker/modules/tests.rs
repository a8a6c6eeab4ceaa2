use proptest::prelude::*;

use super::*;

const CONTAINS: &str = include_str!("../../../examples/contains.wat");

/// Assembles a filter module from WebAssembly text. `fields` are additional module-level declarations, and `matches` is
/// the body of the exported filter function.
fn wasm(fields: &str, matches: &str) -> Vec<u8> {
    let text = format!(
        r#"(module {fields} (memory (export "memory") 1)
             (func (export "room") (param i32) (result i32) (i32.const 0))
             (func $matches (export "matches") (param i32 i32 i32 i32) (result i32) {matches}))"#
    );
    wat::parse_str(text).unwrap()
}

fn wants(sandbox: &mut Sandbox, body: &[u8]) -> Result<bool, String> {
    sandbox.decide([b"ab", b"", body], 0).map(|decision| decision.wanted).map_err(|error| error.to_string())
}

#[test]
fn what_is_no_filter_is_refused_with_the_reason() {
    let refusal = |wasm: &[u8]| Modules::default().add("m", wasm).unwrap_err().to_string();
    assert!(refusal(b"no module").contains("magic"));
    assert!(refusal(&wasm(r#"(import "os" "clock" (func))"#, "(i32.const 1)")).contains("imports `os.clock`"));
    assert!(refusal(&wat::parse_str("(module)").unwrap()).contains("does not export `memory`"));
    assert!(refusal(&wasm("(func $spin (loop (br 0))) (start $spin)", "(i32.const 1)")).contains("fuel"));
    assert!(refusal(&wasm("(table 1000000 funcref)", "(i32.const 1)")).contains("table"));
    assert!(refusal(&wat::parse_str("(module (memory 129))").unwrap()).contains("limit"));
}

#[test]
fn names_sizes_and_the_number_of_modules_are_limited() {
    let mut modules = Modules::default();
    let good = wasm("", "(i32.const 1)");
    assert_eq!(modules.add("two words", &good), Err(ModuleError::Name));
    assert_eq!(modules.add("large", &vec![0; MODULE_BYTES_MAX + 1]), Err(ModuleError::TooLarge));
    (0..MODULES_MAX).for_each(|number| modules.add(&number.to_string(), &good).unwrap());
    assert_eq!(modules.add("more", &good), Err(ModuleError::TooMany));
}

#[test]
fn a_module_stays_within_fuel_stack_and_memory() {
    let ask = |matches: &str, body: &[u8]| wants(&mut Sandbox::new(&wasm("", matches)).unwrap(), body);
    assert!(ask("(loop (br 0)) (i32.const 0)", b"").unwrap_err().contains("fuel"));
    let again = "(call $matches (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0))";
    assert!(ask(again, b"").unwrap_err().contains("stack"));
    assert!(ask("(i32.const 0)", &[0; 70_000]).unwrap_err().contains("bounds"), "room that it does not have");
    let grows = |pages: u32| ask(&format!("(i32.ne (memory.grow (i32.const {pages})) (i32.const -1))"), b"");
    assert_eq!([grows(127), grows(128)], [Ok(true), Ok(false)]);
}

#[test]
fn nothing_stays_of_a_call_that_failed() {
    let corrupts = "(if (local.get 2) (then (global.set 0 (i32.const 1)) (unreachable))) (global.get 0)";
    let mut sandbox = Sandbox::new(&wasm("(global (mut i32) (i32.const 0))", corrupts)).unwrap();
    assert!(wants(&mut sandbox, b"x").is_err());
    assert_eq!(wants(&mut sandbox, b""), Ok(false));
}

#[test]
fn instructions_behind_the_end_of_a_function_are_refused() {
    const NOP: u8 = 0x01;
    const END: u8 = 0x0b;
    let mut wasm = wasm("", "(i32.const 7) nop nop nop");
    let at = wasm.windows(3).position(|bytes| bytes == [NOP; 3]).unwrap();
    wasm[at] = END;
    assert!(matches!(Sandbox::new(&wasm), Err(ModuleError::Invalid(_))));
}

proptest! {
    #[test]
    fn the_example_finds_what_is_there(body in "[abc]{0,6}") {
        let mut sandbox = Sandbox::new(&wat::parse_str(CONTAINS).unwrap()).unwrap();
        prop_assert_eq!(wants(&mut sandbox, body.as_bytes()), Ok(body.contains("ab")));
    }

    #[test]
    fn a_corrupt_module_is_refused_or_ends(at: prop::sample::Index, byte: u8, body: Vec<u8>) {
        let mut wasm = wat::parse_str(CONTAINS).unwrap();
        *at.get_mut(&mut wasm) = byte;
        if let Ok(mut sandbox) = Sandbox::new(&wasm) {
            let _ = wants(&mut sandbox, &body);
        }
    }
}
