#!/bin/sh
# Makes uv use the job's environment for the installed project. Other projects are not affected.
directory=$(pwd -P)
while [ -n "$directory" ] && [ ! -f "$directory/uv.lock" ] && [ ! "$directory" -ef "$KRUNTIME_PYTHON_PROJECT" ]; do
  directory=${directory%/*}
done

subcommand='' asks='' previous=''
for argument; do
  option=$previous
  previous=$argument
  case $option in
    --project | --directory) directory=$argument && continue ;;
    --group | --only-group | --no-group | --extra | --package | --python | -p | --with | -w | --with-editable) continue ;;
    --with-requirements | --env-file | --index | --default-index | --cache-dir | --config-file | --color) continue ;;
  esac

  case $argument in
    --project=* | --directory=*) directory=${argument#*=} ;;
    --group* | --only-* | --extra | --extra=* | --all-* | --dev | --package* | --python* | -p | --isolated) asks=1 ;;
    -*) ;;
    # The arguments after `uv run COMMAND` belong to that command.
    *) if [ "$subcommand" = run ]; then break; else subcommand=${subcommand:-$argument}; fi ;;
  esac
done

if [ "$directory" -ef "$KRUNTIME_PYTHON_PROJECT" ]; then
  export UV_PROJECT_ENVIRONMENT="${UV_PROJECT_ENVIRONMENT:-${KRUNTIME_PYTHON%/bin/python}}"

  # By default, `uv run` would add the development group and build the project again.
  if [ "$subcommand" = run ]; then export UV_NO_DEFAULT_GROUPS="${UV_NO_DEFAULT_GROUPS:-1}"; fi
  if [ "$subcommand" = run ] && [ -z "$asks" ]; then export UV_NO_SYNC="${UV_NO_SYNC:-1}"; fi
fi

exec "$KRUNTIME_UV" "$@"
