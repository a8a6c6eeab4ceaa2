//! Worlds and streams for unit tests.

use std::future::{Future, poll_fn};
use std::io;

use metaq::env::Stream;

use crate::world::{Options, World};

/// Runs a test in a fresh simulated world. Several such tests can share a process, as long as they start no actors.
pub(crate) fn simulate<F: Future>(seed: u64, test: impl FnOnce(World) -> F) -> F::Output {
    let runtime = madsim::runtime::Runtime::with_seed_and_config(seed, madsim::Config::default());
    runtime.block_on(async move {
        let world = World::start(&Options { seed, ..Options::default() });
        test(world).await
    })
}

pub(crate) async fn write(stream: &mut Box<dyn Stream>, bytes: &[u8]) -> io::Result<()> {
    let mut done = 0;
    while done < bytes.len() {
        done += poll_fn(|cx| stream.poll_write(cx, &bytes[done..])).await?;
    }
    Ok(())
}

pub(crate) async fn read(stream: &mut Box<dyn Stream>) -> io::Result<Vec<u8>> {
    let mut into = [0; 4096];
    let len = poll_fn(|cx| stream.poll_read(cx, &mut into)).await?;
    Ok(into[..len].to_vec())
}

pub(crate) async fn read_all(stream: &mut Box<dyn Stream>, len: usize) -> Vec<u8> {
    let mut all = Vec::new();
    while all.len() < len {
        let some = read(stream).await.unwrap();
        assert!(!some.is_empty(), "ended after {} bytes", all.len());
        all.extend(some);
    }
    all
}
