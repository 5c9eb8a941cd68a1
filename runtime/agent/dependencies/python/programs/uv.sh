#!/bin/sh
# Makes uv use the job's environment for the installed project. Other projects are not affected.
directory=$(pwd -P)
while [ -n "$directory" ] && [ ! -f "$directory/uv.lock" ] && [ ! "$directory" -ef "$KRUNTIME_PYTHON_PROJECT" ]; do
  directory=${directory%/*}
done

previous=
for argument; do
  case $previous in --project | --directory) directory=$argument ;; esac
  case $argument in
    --project=* | --directory=*) directory=${argument#*=} ;;
    --group* | --only-group* | --extra | --extra=* | --all-* | --dev | --only-dev | --package* | --python* | --isolated) asks=1 ;;
  esac
  previous=$argument
done

if [ "$directory" -ef "$KRUNTIME_PYTHON_PROJECT" ]; then
  export UV_PROJECT_ENVIRONMENT="${UV_PROJECT_ENVIRONMENT:-${KRUNTIME_PYTHON%/bin/python}}"

  # By default, `uv run` would add the development group and build the project again.
  if [ "$1" = run ] && [ -z "$asks" ]; then export UV_NO_SYNC="${UV_NO_SYNC:-1}"; fi
  if [ "$1" = run ]; then export UV_NO_DEFAULT_GROUPS="${UV_NO_DEFAULT_GROUPS:-1}"; fi
fi

exec "$KRUNTIME_UV" "$@"
