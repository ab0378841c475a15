#!/bin/sh
# Installs the tools that check and test the web page into node_modules: `sh tools/web_tools.sh`. Needs Node.js 18 or newer.
set -eu
if ! command -v npm >/dev/null 2>&1; then
    if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
        echo "web tools: installing Debian's nodejs and npm"
        apt-get update -qq && apt-get install -y -qq --no-install-recommends nodejs npm >/dev/null
    else
        echo "web tools: npm was not found; install it (on Debian: sudo apt-get install nodejs npm)" >&2
        exit 2
    fi
fi
npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
