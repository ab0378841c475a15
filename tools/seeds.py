"""The command `python -m tools.seeds`. See `tools/soak/seeds.py`."""

import sys

from tools.soak.seeds import main

if __name__ == "__main__":
    sys.exit(main())
