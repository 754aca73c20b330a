# Replaces this shell with one that runs the script on standard input, which starts after line $1.
# bash reads a script that it opens by name through a descriptor of its own, which no command gets.
_script_start() {
  exec 3<&0
  exec 4< <(_script_functions; echo _script_log_in) < <(
    exec 2>/dev/null 4<&-
    printf '_script_close_input; '
    for ((line = 0; line < $1; line++)); do echo; done
    exec cat <&3
  )
  # With a relative name, the script's idea of its own directory is the current one.
  cd /dev
  BASH_ENV=/dev/fd/4 OLDPWD=$OLDPWD exec bash stdin 3<&-
}

_script_functions() {
  declare -f eventually _script_{start,functions,log_in,close_input,forward,note_failure,stop_if_noted}
}

# Defines what a login on a terminal would. The files look at PS1 to recognise one.
_script_log_in() {
  exec 4<&-
  unset BASH_ENV
  cd - &>/dev/null || cd /
  export -f eventually
  shopt -s expand_aliases
  PS1='\$ '
  local _name
  [ ! -r /etc/profile ] || . /etc/profile </dev/null
  for _name in ~/.bash_profile ~/.bash_login ~/.profile; do
    if [ -r "$_name" ]; then
      . "$_name" </dev/null
      break
    fi
  done
  # With the alias, a script's own `k() { kubectl "$@"; }` would define a kubectl that calls itself.
  if [ "${BASH_ALIASES[k]-}" = kubectl ]; then
    unalias k
    eval 'k() { kubectl "$@"; }'
  fi
  builtin cd /dev
}

# The variable lets ssh, sudo and su notice that they would open a shell without commands.
_script_close_input() {
  exec < <(:)
  builtin cd - >/dev/null
  OLDPWD=$PWD
  export _SCRIPT_SHELL="$$ $(readlink /proc/$$/fd/0)"
}

# Prints the commands with which any shell on a node runs standard input as `_script_start $1` does.
_script_forward() {
  local code
  code=$({ _script_functions; echo "_script_start $1"; } | base64 -w0)
  echo "exec bash -c \"\$(echo $code | base64 -d)\" <<'END_OF_SCRIPT_$1'"
  cat
  echo "END_OF_SCRIPT_$1"
}

# After `COMMAND && exit`, the next lines are for the outer shell, unless the command has failed. The
# inner shell reports that with a status that programs don't use.
_script_note_failure() { [ $? = 0 ] || exit 213; }
_script_stop_if_noted() {
  [ $? = 213 ] || return 0
  echo "error: the script was stopped, because the command before '&& exit' or '&& reboot' failed," \
    "and it is unclear which shell should run the next lines." >&2
  exit 1
}
