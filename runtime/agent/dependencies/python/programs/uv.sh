#!/bin/sh
# Makes uv use the job's environment for the installed project. Other projects are not affected.
directory=$(pwd -P)
while [ -n "$directory" ] && [ ! -f "$directory/uv.lock" ] && [ ! "$directory" -ef "$KRUNTIME_PYTHON_PROJECT" ]; do
  directory=${directory%/*}
done

subcommand='' asks='' package='' previous=''
for argument; do
  option=$previous
  previous=$argument
  case $option in
    --project | --directory) directory=$argument && continue ;;
    --package) package=$argument && continue ;;
    --group | --only-group | --no-group | --extra | --python | -p | --with | -w | --with-editable) continue ;;
    --with-requirements | --env-file | --index | --default-index | --cache-dir | --config-file | --color) continue ;;
  esac

  case $argument in
    --package=*) package=${argument#*=} ;;
    --project=* | --directory=*) directory=${argument#*=} ;;
    --group* | --only-* | --extra | --extra=* | --all-* | --dev | --python* | -p | --isolated) asks=1 ;;
    -*) ;;
    # The arguments after `uv run COMMAND` belong to that command.
    *) if [ "$subcommand" = run ]; then break; else subcommand=${subcommand:-$argument}; fi ;;
  esac
done

if [ "$directory" -ef "$KRUNTIME_PYTHON_PROJECT" ]; then
  export UV_PROJECT_ENVIRONMENT="${UV_PROJECT_ENVIRONMENT:-${KRUNTIME_PYTHON%/bin/python}}"

  # A member of the workspace that is installed already needs nothing.
  name=${package:+$(printf %s "$package" | tr 'A-Z.-' 'a-z__')}
  if [ -n "$name" ] && ! ls -d "$UV_PROJECT_ENVIRONMENT"/lib/*/site-packages/"$name"-*.dist-info > /dev/null 2>&1; then asks=1; fi

  # A build needs these variables in place of Git data.
  for variable in $KRUNTIME_PYTHON_VERSIONS; do
    printenv "${variable%%=*}" > /dev/null || export "${variable?}"
  done

  # By default, `uv run` would add the development group and build the project again.
  if [ "$subcommand" = run ]; then export UV_NO_DEFAULT_GROUPS="${UV_NO_DEFAULT_GROUPS:-1}"; fi
  if [ "$subcommand" = run ] && [ -z "$asks" ]; then export UV_NO_SYNC="${UV_NO_SYNC:-1}"; fi
fi

exec "$KRUNTIME_UV" "$@"
