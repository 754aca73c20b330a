set -eo pipefail
systemctl list-unit-files --no-legend | awk '{ print $1, "enabled", ($2 == "enabled" ? "true" : $2 == "disabled" ? "false" : $2); print $1, "active false" }'
# A unit that keeps crashing has been started too.
systemctl list-units --all --plain --no-legend | awk '$3 ~ /^activ/ { print $1, "active true" }'
