"""The recommended production set-up as a test. It builds on `harness` in tests/interop."""
