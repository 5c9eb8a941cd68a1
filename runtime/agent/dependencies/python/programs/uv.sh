#!/bin/sh
# Makes uv use the job's environment for the installed project. Other projects are not affected.
export KRUNTIME_UV_ENVIRONMENT="${KRUNTIME_UV_ENVIRONMENT:-${KRUNTIME_PYTHON%/bin/python}}"
environment=$KRUNTIME_UV_ENVIRONMENT

# An outer call has set these variables for its own project.
for variable in ${KRUNTIME_UV_EXPORTED-}; do unset "$variable"; done
export KRUNTIME_UV_EXPORTED=''
default() { printenv "${1%%=*}" > /dev/null || export "${1?}" KRUNTIME_UV_EXPORTED="$KRUNTIME_UV_EXPORTED ${1%%=*}"; }

# Older versions of uv do not have this command.
root_of() {
  "$KRUNTIME_UV" workspace dir --project "$1" 2> /dev/null && return
  cd -P -- "$1" 2> /dev/null || return
  until [ -f uv.lock ] || [ . -ef "$KRUNTIME_PYTHON_PROJECT" ] || [ . -ef / ]; do cd ..; done
  pwd
}

# The help shows which options take a value.
help="$("$KRUNTIME_UV" run --help) --python-preference <HIDDEN> --preview-features <HIDDEN>"
directory=. package='' subcommand='' command='' options=' ' option='' python=${UV_PYTHON-} preference=''
for argument; do
  case $option$argument in
    --project=* | --directory=*) directory=${argument#--*=} ;;
    --package=*) package=$(printf %s "${argument#--*=}" | tr 'A-Z.-' 'a-z__') ;;
    --python=* | -p=*) python=$option$argument && python=${python#*=} ;;
    -p?*) python=${argument#-p} ;;
    --managed-python | --no-managed-python | --python-preference=*) preference=$option$argument ;;
    -*) ;;
    # The arguments after `uv run COMMAND` belong to that command.
    *) if [ "$subcommand" = run ]; then command=$argument && break; else subcommand=${subcommand:-$argument}; fi ;;
  esac

  if [ -n "$option" ]; then option='' && continue; fi
  options="$options${argument%%=*} "
  case $argument in -[qvnU]*p) argument=-p ;; esac
  if printf %s "$help" | grep -Eq -- " $argument(, [a-z-]+)? <" 2> /dev/null; then option=$argument=; fi
done

has() { case $options in *" $1 "*) ;; *) false ;; esac }
is_job_python() { [ "$1" -ef "$environment/bin/python" ]; }

# A command that uv's environment lacks must not run on the job's Python instead. The wrappers of the image's commands
# use KRUNTIME_PYTHON.
hide_job_python() {
  PATH=$(printf %s "$PATH" | tr : '\n' | grep -Fvx -- "$environment/bin" | paste -sd : -)
  KRUNTIME_PYTHON=python3
}

# If the step has chosen another environment, uv needs no help.
root=$(root_of "$directory")
if { [ -e "$root/.venv/bin/python" ] && ! is_job_python "$root/.venv/bin/python"; } ||
  { has --active && [ "${VIRTUAL_ENV:-$environment}" != "$environment" ]; } ||
  [ "${UV_PROJECT_ENVIRONMENT:-$environment}" != "$environment" ]; then
  if [ "${VIRTUAL_ENV-}" = "$environment" ]; then unset VIRTUAL_ENV; fi
  hide_job_python
  is_separate=1
else
  is_separate=''
fi

# uv knows which Python the options, the variables and the project's files select.
is_other_python=''
if [ "$subcommand" = run ] && [ -z "$is_separate" ]; then
  found=$(VIRTUAL_ENV=$environment "$KRUNTIME_UV" python find --project "$directory" ${preference:+"$preference"} ${python:+"$python"} 2> /dev/null)
  is_job_python "$found" || { is_other_python=1 && hide_job_python; }
fi

# `uv venv` and a script with its own dependencies need a separate environment.
case $subcommand:$command in
  venv:* | run:http://* | run:https://*) exec "$KRUNTIME_UV" "$@" ;;
  run:?*) if (cd -- "$directory" && grep -q '^# /// script' -- "$command") 2> /dev/null; then exec "$KRUNTIME_UV" "$@"; fi ;;
esac
[ "$root" -ef "$(root_of "$KRUNTIME_PYTHON_PROJECT")" ] || exec "$KRUNTIME_UV" "$@"

# A build needs these variables in place of Git data.
for variable in $KRUNTIME_PYTHON_VERSIONS; do default "$variable"; done
if [ -n "$is_separate" ] || has --isolated || has --no-project; then exec "$KRUNTIME_UV" "$@"; fi

# uv would only warn, and use the Python that the environment has.
case ${UV_NO_SYNC-} in '' | 0 | [Ff]* | [Nn]* | [Oo][Ff]*) ;; *) options="$options--no-sync " ;; esac
if [ -n "$is_other_python" ] && has --no-sync; then
  echo "error: uv selects ${python:-another Python}, but the job's environment has $("$environment/bin/python" -V)." \
    'Remove --no-sync or UV_NO_SYNC, or put the version in .python-version.' >&2
  exit 2
fi

# `uv run` would build the project again, so it installs only if the step asks for more than the job has. Only the
# environment that kruntimes has installed has the link `kruntimes/0`.
sync=--no-sync
case $options in *' --group '* | *' --only-'* | *' --extra '* | *' --all-'* | *' --dev '*) sync='' ;; esac
if [ -n "$is_other_python" ] || [ ! -L "$environment/kruntimes/0" ]; then sync=''; fi
if [ -n "$package" ] && ! ls -d "$environment"/lib/*/site-packages/"$package"-*.dist-info > /dev/null 2>&1; then sync=''; fi

case $options in *' --no-active '*) help='' ;; esac
case $subcommand:$help in
  run:*' --active'*) ;;
  *)
    default "UV_PROJECT_ENVIRONMENT=$environment"
    if [ "$subcommand" = run ] && [ -n "$sync" ]; then default UV_NO_SYNC=1; fi
    exec "$KRUNTIME_UV" "$@"
    ;;
esac

# The command would inherit variables, and pass them on to other projects. Options affect only this call.
add() { has "$1" || [ -n "$2" ] || added="$added $1"; }
added=''
add --active "${UV_PROJECT_ENVIRONMENT-}"
if [ -n "$sync" ]; then add --no-sync "${UV_NO_SYNC-}"; fi
for argument; do
  shift
  set -- "$@" "$argument"
  # shellcheck disable=SC2086
  if [ "$argument" = run ]; then set -- "$@" $added && added=''; fi
done
VIRTUAL_ENV=$environment exec "$KRUNTIME_UV" "$@"
