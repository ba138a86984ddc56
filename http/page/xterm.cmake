# Finds Debian's node-xterm, whose layout and interface differ between releases, and sets
# `xterm_aliases`: the options that tell esbuild which files the web UI's imports stand for.
set(node_modules /usr/share/nodejs)
if(EXISTS ${node_modules}/@xterm/addon-fit)  # 5.4 and later
  set(xterm_aliases installed-xterm=./src/xterm/xterm5.ts xterm-core=@xterm/xterm xterm-style=@xterm/xterm/css/xterm.css
    xterm5-fit=@xterm/addon-fit xterm5-canvas=@xterm/addon-canvas)
elseif(EXISTS ${node_modules}/xterm-addon-fit)  # 5.0 to 5.3
  set(xterm_aliases installed-xterm=./src/xterm/xterm5.ts xterm-core=xterm xterm-style=xterm/css/xterm.css
    xterm5-fit=xterm-addon-fit xterm5-canvas=xterm-addon-canvas)
elseif(EXISTS ${node_modules}/xterm/lib/addons/fit)  # 3
  set(xterm_aliases installed-xterm=./src/xterm/xterm3.ts xterm-core=xterm xterm-style=xterm/lib/xterm.css
    xterm3-fit=xterm/lib/addons/fit/fit)
else()
  message(FATAL_ERROR "xterm.js 3 or 5 was not found in ${node_modules}. Install the package node-xterm.")
endif()
list(TRANSFORM xterm_aliases PREPEND --alias:)
