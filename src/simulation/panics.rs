//! Notices each panic on the thread of a run. tokio and the client's listeners would catch it, and go on.

use std::cell::RefCell;
use std::sync::Once;

thread_local! {
    static FIRST: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Adds a step to the process's panic hook, once.
pub(super) fn watch() {
    static ADDED: Once = Once::new();
    ADDED.call_once(|| {
        let earlier = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            let place = panic.location().map_or_else(String::new, |place| format!(" at {place}"));
            let text = format!("a panic{place}: {}", panic.payload_as_str().unwrap_or("no message"));
            let _ = FIRST.try_with(|first| first.borrow_mut().get_or_insert(text).len());
            earlier(panic);
        }));
    });
}

/// Describes the calling thread's first panic since the last call.
pub(super) fn take() -> Option<String> {
    FIRST.take()
}
