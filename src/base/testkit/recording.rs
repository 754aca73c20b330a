//! Comparisons with the reference's answers, live or as recorded in `fixtures/NAME.txt`.
//!
//! Call these functions from the test's own thread: a recording names its test.

use std::{fs, path::Path};

use crate::Transcript;
use crate::reference::{Mode, fixture, is_live, mode, record_command};

/// Runs a scenario on our side and returns its transcript, which must equal the recording.
/// In live mode it also runs on the reference's side, and all three must be equal.
///
/// # Panics
/// On any difference, or if the recording is missing.
#[track_caller]
pub fn compare<S>(name: &str, sides: [S; 2], run: impl FnMut(S) -> Transcript) -> Transcript {
    compare_masked(name, str::to_owned, sides, run)
}

/// Like [`compare`], for answers that are equal within a live run but vary between runs or
/// machines. `mask` removes those parts, for comparisons with the recording only.
#[track_caller]
pub fn compare_masked<S>(
    name: &str,
    mask: fn(&str) -> String,
    [theirs, ours]: [S; 2],
    mut run: impl FnMut(S) -> Transcript,
) -> Transcript {
    let theirs = is_live().then(|| run(theirs));
    let ours = run(ours);
    let masked = theirs.as_ref().map(|theirs| theirs.masked(mask));
    check(name, masked, &ours.masked(mask));
    if let Some(theirs) = theirs {
        ours.assert_matches(&theirs);
    }
    ours
}

/// Like [`compare`], for a test that runs the sides itself. `theirs` is required in live mode.
#[track_caller]
pub fn check(name: &str, theirs: Option<Transcript>, ours: &Transcript) {
    let theirs = recorded(name, || theirs.expect("the reference's answers"));
    assert_equal(name, &theirs, ours);
}

#[track_caller]
pub(crate) fn assert_equal(name: &str, theirs: &Transcript, ours: &Transcript) {
    if let Some(differences) = theirs.differences(ours, ["theirs", "ours"]) {
        panic!(
            "fixtures/{name}.txt: {differences}\nIf the questions or their setup changed, run `{}`",
            record_command()
        );
    }
}

/// The reference's answers, for a test that needs more than equality. `ask` gets them from
/// the reference, and is only called in live mode.
///
/// # Panics
/// If the recording is missing or stale.
#[track_caller]
pub fn recorded(name: &str, ask: impl FnOnce() -> Transcript) -> Transcript {
    load(name, is_live().then(ask))
}

/// The recorded answers, for a test that retries until it gets them; `None` while recording.
#[track_caller]
pub fn expected(name: &str) -> Option<Transcript> {
    (mode() != Mode::Record).then(|| load(name, None))
}

#[track_caller]
pub(crate) fn load(name: &str, live: Option<Transcript>) -> Transcript {
    let (path, command) = (fixture(&format!("{name}.txt")), record_command());
    if let (Mode::Record, Some(live)) = (mode(), &live) {
        write(&path, &command, live);
    }
    match read(&path, &command, live.as_ref()) {
        Ok(recorded) => recorded,
        Err(why) => panic!("fixtures/{name}.txt {why}\nTo record it, run `{command}`"),
    }
}

fn header(command: &str) -> String {
    format!("# Answers of the reference. Don't edit this file; record it again with\n# {command}\n")
}

fn write(path: &Path, command: &str, live: &Transcript) {
    fs::create_dir_all(path.parent().expect("a directory")).expect("a writable checkout");
    fs::write(path, format!("{}{live}", header(command))).expect("a writable checkout");
}

fn read(path: &Path, command: &str, live: Option<&Transcript>) -> Result<Transcript, String> {
    let text = fs::read_to_string(path).map_err(|error| format!("can't be read: {error}"))?;
    let text = text.strip_prefix(&header(command));
    let text = text.ok_or("was not recorded by this test")?;
    let recorded = Transcript::parse(text).map_err(|why| format!("is damaged: {why}"))?;
    match live.and_then(|live| recorded.differences(live, ["recorded", "live"])) {
        Some(differences) => Err(format!("is stale: {differences}")),
        None => Ok(recorded),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_current_recording_is_accepted() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a/b.txt");
        let (old, new) = (Transcript::of("q", "old"), Transcript::of("q", "new"));
        let error = |command, live| read(&path, command, live).err().unwrap_or_default();
        assert!(error("test", None).starts_with("can't be read"));
        write(&path, "test", &old);
        assert_eq!(read(&path, "test", None).unwrap().answer("q"), "old");
        assert_eq!(error("test", Some(&old)), "");
        assert!(error("test", Some(&new)).ends_with("$ q\n- old\n+ new\n"));
        assert_eq!(error("other", None), "was not recorded by this test");
        for text in ["", "| no question\n", "$ q\n=======\n"] {
            fs::write(&path, header("test") + text).unwrap();
            assert!(error("test", None).starts_with("is damaged"), "{text}");
        }
    }

    #[test]
    #[should_panic(expected = "run `.ci/record recording::tests::a_missing_recording_fails`")]
    fn a_missing_recording_fails() {
        load("missing", None);
    }
}
