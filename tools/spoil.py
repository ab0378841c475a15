"""The command `python -m tools.spoil`. See `tools/soak/spoil.py`."""

import sys

from tools.soak.spoil import main

if __name__ == "__main__":
    sys.exit(main())
