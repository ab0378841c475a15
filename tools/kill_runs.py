"""The command `python -m tools.kill_runs`. See `tools/soak/kill_runs.py`."""

import sys

from tools.soak.kill_runs import main

if __name__ == "__main__":
    sys.exit(main())
