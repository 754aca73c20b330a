# What most practice nodes, and the exam's, set up for the person at the prompt.
alias k=kubectl
if [ -n "$BASH_VERSION" ] && [ -n "$PS1" ] && [ -t 0 ] && command -v kubectl >/dev/null; then
  eval "$(kubectl completion bash)"
  complete -o default -F __start_kubectl k
fi

# The lab's commands take no file names.
if [ -n "$BASH_VERSION" ] && [ -n "$PS1" ]; then
  complete -W "$TASKS" hint solution check
  complete -W "$TASKS all" task
  complete -W '' next skip finish
fi
unset TASKS
