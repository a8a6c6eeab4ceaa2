"""The folder with a run's logs."""

import shutil
import signal
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from harness import process


def in_folder(prefix: str, keep: bool, action: Callable[[Path], int]) -> int:
    """Runs the action with a new folder, which stays after a failure. Returns the exit code."""
    process.clean_up_at_exit()
    # Unwinding also removes the run's folder.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix=prefix))
    is_kept = True
    try:
        code = action(folder)
        is_kept = keep or code != 0
    except KeyboardInterrupt:
        code, is_kept = 128 + signal.SIGINT, keep
    finally:
        if is_kept:
            print(f"logs are in {folder}", file=sys.stderr)
        else:
            shutil.rmtree(folder, ignore_errors=True)
    return code
