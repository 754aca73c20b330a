//! Runs every command from five students' notes on etcd on a suitable node, and checks its output,
//! exit status and effect. The tables are in `rows`.

mod rows;

use std::path::Path;

use crate::support::{Ended, Home, LAB, run};
use rows::{Row, STAYS};

/// Shell functions that run the rows. Rows share their directory and variables, as in one terminal.
/// A `stays` row keeps running in the background once it has printed the expected text, and a
/// `looks` row is repeated until it prints that.
const WORDS: &str = r#"
exec 2>&1
cd /root
# Whether the first file holds all the texts after it.
holds() {
  local file=$1 text
  shift
  for text; do grep -qF -e "$text" "$file" || return 1; done
}
row() {
  local number=$1 kind=$2 typed=$3 attempt status
  shift 3
  printf '\n@@ row\n'
  case $kind in
  stays)
    eval "$typed" >/tmp/row-$number 2>&1 </dev/null &
    for attempt in $(seq 2400); do
      holds /tmp/row-$number "$@" && break
      kill -0 $! || break
      sleep 0.05
    done
    status=-1
    kill -0 $! || { wait $!; status=$?; }
    cat /tmp/row-$number
    ;;
  looks)
    for attempt in $(seq 2400); do
      eval "$typed" >/tmp/row-$number 2>&1 </dev/null
      status=$?
      holds /tmp/row-$number "$@" && break
      sleep 0.05
    done
    cat /tmp/row-$number
    ;;
  *)
    eval "$typed"
    status=$?
    ;;
  esac
  printf '\n@@ ended %s\n' "$status"
}
until_ok() {
  local attempt
  for attempt in $(seq 2400); do eval "$1" >/dev/null 2>&1 && return 0; sleep 0.05; done
  echo "never: $1"
  return 1
}
"#;

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

fn script(rows: &[Row]) -> String {
    let mut script = WORDS.to_owned();
    for (number, (_, typed, status, prints)) in rows.iter().enumerate() {
        let kind = match *status {
            STAYS => "stays",
            _ if typed.starts_with("kubectl get") => "looks",
            _ => "acts",
        };
        let texts: Vec<_> = prints.iter().map(|text| quoted(text)).collect();
        script += &format!(
            "row {number} {kind} {} {}\n",
            quoted(typed),
            texts.join(" ")
        );
    }
    script
}

/// How a row's output differs from the expected one.
fn judge((note, typed, status, prints): &Row, printed: &str) -> Option<String> {
    let (words, rest) = printed.split_once("\n@@ ended ").unwrap_or((printed, ""));
    let ended = rest.lines().next().unwrap_or("never");
    let lacking: Vec<_> = prints
        .iter()
        .filter(|text| !words.contains(**text))
        .collect();
    (ended != status.to_string() || !lacking.is_empty()).then(|| {
        format!(
            "note {note}: {typed}\nended with {ended}, expected {status}; lacks {lacking:?} in\n{words}\n"
        )
    })
}

/// Types the rows on the first node of a cluster, which is described as in a lab's file.
fn hold(cluster: &str, rows: &[Row]) {
    let home = Home::new();
    let dir = home.bare_lab(&format!("etcd = '3.5'\n[cluster]\n{cluster}"));
    type_in(&home, &dir, rows);
}

fn type_in(home: &Home, lab: &Path, rows: &[Row]) -> Ended {
    let mut start = home.kubedrill(["start", "--discard"]);
    let ended = run(start.arg(lab), &script(rows));
    let printed: Vec<_> = ended.stdout.split("\n@@ row\n").skip(1).collect();
    assert_eq!(printed.len(), rows.len(), "{ended:?}");
    let wrong: Vec<_> = rows
        .iter()
        .zip(printed)
        .filter_map(|(row, printed)| judge(row, printed))
        .collect();
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
    ended
}

#[test]
fn in_the_first_lab_to_full_marks() {
    type_in(&Home::new(), LAB.as_ref(), rows::ONE_CONTROL_PLANE).expect(0);
}

#[test]
fn on_three_control_planes() {
    hold(
        "control_planes = 3\nworkers = 0",
        rows::THREE_CONTROL_PLANES,
    );
}

#[test]
#[ignore = "needs root, or `uidmap` and subordinate IDs"]
fn on_a_bare_machine() {
    let cluster = "control_planes = 0\nspare = 1\nspare_kind = \"bare\"\nusers = true";
    hold(cluster, rows::BARE_MACHINE);
}

#[test]
#[ignore = "needs root, or `uidmap` and subordinate IDs"]
fn on_a_control_plane_with_external_etcd() {
    let cluster = "control_planes = 1\nworkers = 0\netcd = 1\nusers = true";
    hold(cluster, rows::EXTERNAL_ETCD);
}
