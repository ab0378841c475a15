"""Run on Windows: runs the `mesh` commands that it reads, all in this process.

Each line of input has the arguments and the typed text as JSON. Each line of output has the exit code and what was printed.
"""

import io
import json
import sys
from contextlib import redirect_stderr, redirect_stdout

from mesh.cli.app import run

for line in sys.stdin:
    arguments, typed = json.loads(line)
    sys.argv, sys.stdin, printed = ["mesh", *arguments], io.StringIO(typed), io.StringIO()
    with redirect_stdout(printed), redirect_stderr(printed):
        try:
            run()
        except SystemExit as end:
            code = int(end.code or 0)
    print(json.dumps([code, printed.getvalue()]), flush=True)  # noqa: T201
