"""Runs the script named on the command line with a Python SDK that stays on loopback.

The SDK learns its own address by connecting a UDP socket to a public one.
"""

import runpy
import sys

from rocketmq.v5.util import Misc

Misc.get_local_ip = staticmethod(lambda: "127.0.0.1")
runpy.run_path(sys.argv[1], run_name="__main__")
