awk '$1 == "Package:" { name = $2 }
  $1 == "Status:" { installed = $4 == "installed"; held = $2 == "hold" ? "true" : "false" }
  $1 == "Version:" && installed { print name, "version", $2; print name, "held", held }' /var/lib/dpkg/status
