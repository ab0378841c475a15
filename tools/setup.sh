#!/bin/sh
# Makes the private environment: `sh tools/setup.sh .venv`. Needs Python 3.11 or newer, nothing else.
set -eu
venv=$1

# The system's own comes first, where it can make environments. It is what a fresh machine has, so tests are to meet it; and it
# is built for speed, which those of pyenv are not unless asked.
system=/usr/bin/python3.11
"$system" -c 'import ensurepip, venv' 2>/dev/null || system=

python=
for candidate in $system python3.11 python3.12 python3.13 python3; do
    if command -v "$candidate" >/dev/null 2>&1 &&
        "$candidate" -c 'import sys; sys.exit(sys.version_info < (3, 11))'; then
        python=$candidate
        break
    fi
done
if [ -z "$python" ]; then
    echo "setup: no Python 3.11 or newer was found; install one (on Debian: apt-get install python3 python3-venv)" >&2
    exit 2
fi

if [ ! -x "$venv/bin/pip" ]; then
    # Debian ships Python without ensurepip; its package is the only part that may be missing.
    if ! "$python" -c 'import ensurepip, venv' 2>/dev/null; then
        if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
            echo "setup: installing Debian's python3-venv"
            apt-get update -qq && apt-get install -y -qq python3-venv >/dev/null
        else
            echo "setup: this Python cannot make environments; run: sudo apt-get install python3-venv" >&2
            exit 2
        fi
    fi
    "$python" -m venv --clear "$venv"
fi
echo "setup: installing the mesh and its libraries into $venv (about a minute, once)"
pip() { "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile -c constraints.txt "$@"; }
# uv takes a tenth of pip's time, but does not read pip's settings. So pip takes over if uv fails, as it may behind a proxy.
pip uv
"$venv/bin/uv" pip install --quiet --python "$venv/bin/python" -c constraints.txt -e '.[dev,denoise]' || pip -e '.[dev,denoise]'
# The installers skip the editable install. Where Python may not keep bytecode, every process would compile again.
# Some libraries ship files for other Pythons. Their own tests, and mypy's sources, are never imported.
"$venv/bin/python" -m compileall -qq -j 0 -x '/(tests|mypy|mypyc|setuptools)/' "$venv/lib" mesh tools || true
