#!/usr/bin/env bash
# eslint and tsc over the console's pages. It also checks that pages/lib holds the files of the versions in package.json.
# With --update, it copies these files there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

pages=$PWD/internal/front/web/pages
# Go ignores a folder whose name begins with _, and node_modules has Go files.
work=bin/tools/_web
mkdir -p $work
cp tools/web/{package.json,package-lock.json,eslint.config.mjs,tsconfig.json} $work
cd $work
if ! cmp -s package-lock.json installed.json; then
  npm ci --silent --ignore-scripts --no-audit --no-fund
  cp package-lock.json installed.json
fi

rm -rf lib pages && mkdir lib
cp node_modules/uplot/dist/{uPlot.iife.min.js,uPlot.min.css} node_modules/d3-path/dist/d3-path.min.js node_modules/d3-shape/dist/d3-shape.min.js lib
for name in uplot d3-path d3-shape; do cp node_modules/$name/LICENSE lib/$name.LICENSE; done
if [ "${1:-}" = --update ]; then cp lib/* "$pages/lib"; fi
diff -rq lib "$pages/lib"

cp -r "$pages" pages
node_modules/.bin/eslint pages
node_modules/.bin/tsc
