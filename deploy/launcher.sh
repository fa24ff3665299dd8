#!/bin/sh
# Starts omnikv with the Node.js that `npm run package` has put beside this file.
# A link may lead here, and the caller's PATH may lack readlink.
omnikv_launcher=$(command -p readlink -f -- "$0") || exit
exec "${omnikv_launcher%/*}/node/node" "${omnikv_launcher%/*}/bin/run.js" "$@"
