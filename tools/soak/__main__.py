"""The command `python -m tools.soak`. See `tools/soak/full_load.py`."""

import sys

from tools.soak.full_load import main

if __name__ == "__main__":
    sys.exit(main())
