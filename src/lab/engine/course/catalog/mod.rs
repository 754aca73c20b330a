//! All labs, drills and exams that a learner can choose from, with their tracks and results.

#[cfg(test)]
mod course_tests;
mod entry;
mod search_path;

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsStr,
    path::Path,
};

use grade::verdict::escape_controls;
pub use lab_format::curriculum::{Difficulty, Domain};
use lab_format::{LoadError, Name, Order, Summaries, layout, order::Group};
use schemars::JsonSchema;
use serde::Serialize;

pub use self::entry::{Entry, Kind, State, Status};
pub use self::search_path::{LABS, SearchPath, absolute};
use crate::{
    Error,
    course::progress,
    state::{
        exam::ExamState,
        session::{Record, Session},
    },
};

/// What there is to practise.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Catalog {
    /// In the recommended order.
    pub tracks: Vec<Track>,
    /// Labs, then drills, then exams. Labs are in the recommended order.
    pub entries: Vec<Entry>,
    /// What was ignored, and why.
    pub warnings: Vec<String>,
    /// The `order.toml` files that were ignored.
    #[serde(skip)]
    pub order_errors: Vec<LoadError>,
}

/// A course.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Track {
    /// `None` for groups that are outside any track.
    pub id: Option<Name>,
    /// Empty if there is no id.
    pub title: String,
    /// The lab for a learner who hasn't done anything yet.
    #[serde(skip)]
    pub intro: Option<Name>,
    /// Whether the drills are part of it. They are in no group.
    pub has_drills: bool,
    /// Each has a heading, `about`, and the names of its `labs`.
    pub groups: Vec<Group>,
}

impl Track {
    /// The names of its labs, in order.
    pub fn labs(&self) -> impl Iterator<Item = &Name> {
        self.groups.iter().flat_map(|group| &group.labs)
    }
}

/// What else people call the subject of a competency, such as kubectl's names for its kinds.
#[rustfmt::skip]
const SEARCH_WORDS: [(&str, &str); 15] = [
    ("troubleshooting/nodes", "kubelet notready"),
    ("troubleshooting/monitoring", "metrics top"),
    ("cluster-architecture/rbac", "rolebindings clusterrolebindings serviceaccounts"),
    ("cluster-architecture/high-availability", "ha"),
    ("cluster-architecture/extension-interfaces", "cni csi cri"),
    ("cluster-architecture/operators", "crds customresourcedefinitions"),
    ("services-networking/network-policies", "netpol networkpolicy networkpolicies policy"),
    ("services-networking/services", "svc clusterip nodeport loadbalancer"),
    ("services-networking/gateway-api", "httproutes"),
    ("services-networking/coredns", "dns"),
    ("workloads/deployments", "rollouts rollbacks"),
    ("workloads/autoscaling", "hpa horizontalpodautoscalers"),
    ("workloads/scheduling", "taints tolerations affinity"),
    ("storage/storage-classes", "storageclasses"),
    ("storage/persistent-volumes", "pvcs persistentvolumeclaims"),
];

/// A choice of entries. Each field that is set must match.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// Only labs, only drills or only exams.
    pub kind: Option<Kind>,
    /// The id of a track that the entry must be in.
    pub track: Option<Name>,
    /// The domain of the entry's first competency.
    pub domain: Option<Domain>,
    /// The difficulty that the entry must have, which excludes exams.
    pub difficulty: Option<Difficulty>,
    /// Any of these, or all if it is empty.
    pub statuses: Vec<Status>,
    /// Each must begin a word of the name, the title, a competency or its synonyms, in any case.
    pub words: Vec<String>,
}

impl Filter {
    /// Whether `entry` is chosen.
    pub fn matches(&self, entry: &Entry) -> bool {
        let text = [&entry.name, &entry.title].into_iter();
        let mut text = Vec::from_iter(text.chain(&entry.competencies).map(String::as_str));
        let synonyms = SEARCH_WORDS.iter().filter(|(id, _)| entry.trains(id));
        text.extend(synonyms.map(|(_, words)| *words));
        let text = spaced(&text.join(" "));
        self.kind.is_none_or(|kind| entry.kind == kind)
            && (self.track.as_ref()).is_none_or(|track| entry.tracks.contains(track))
            && (self.domain.is_none() || entry.domain == self.domain)
            && (self.difficulty.is_none() || entry.difficulty == self.difficulty)
            && (self.statuses.is_empty() || self.statuses.contains(&entry.status))
            && self.words.iter().all(|word| text.contains(&spaced(word)))
    }
}

/// `text` in lower case, with a space before each word and nothing else between them.
fn spaced(text: &str) -> String {
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    let words = words.flat_map(|word| [" ", word]);
    String::from_iter(words).to_lowercase()
}

impl Catalog {
    /// Everything on the search path, and the runs of other labs, with the results in `home`.
    ///
    /// # Errors
    /// The sessions can't be listed.
    pub fn load(home: &Path) -> Result<Self, Error> {
        let mut catalog = Self::without_results(&SearchPath::from_env());
        for entry in &mut catalog.entries {
            let kind = match entry.kind {
                Kind::Exam => progress::Kind::Exam,
                Kind::Lab | Kind::Drill => progress::Kind::Lab,
            };
            if let Some(history) = progress::history(home, kind, &entry.path) {
                entry.set_history(history);
            }
            if entry.kind == Kind::Exam
                && let Err(error) = add_exam_run(home, entry)
            {
                catalog.warnings.push(error.to_string());
            }
        }
        for session in Session::all(home)? {
            catalog.add_run(home, &session);
        }
        catalog.warnings.extend(progress::warnings(home));
        for session in Session::all_damaged(home)? {
            catalog.warnings.push(format!(
                "the files of a damaged run are kept in {}; `kubedrill stop {}` deletes them",
                session.dir().display(),
                session.name
            ));
        }
        catalog.sort();
        Ok(catalog)
    }

    /// Everything on `search_path`, as for a new learner. Entries with errors are included.
    pub fn without_results(search_path: &SearchPath) -> Self {
        let mut catalog = Self::default();
        let (mut summaries, maps_users) = (Summaries::default(), sandbox::maps_users());
        let labs = search_path.labs().into_iter();
        let labs = labs.map(|dir| match layout::is_drill(&dir) {
            true => (Kind::Drill, dir),
            false => (Kind::Lab, dir),
        });
        let packs = search_path.packs().into_iter();
        for (kind, path) in labs.chain(packs.map(|file| (Kind::Exam, file))) {
            let (name, summary) = match kind {
                Kind::Exam => (path.file_stem(), summaries.pack(&path)),
                Kind::Lab | Kind::Drill => (path.file_name(), summaries.lab(&path)),
            };
            let name = name.unwrap_or_default();
            let mut entry = Entry::new(kind, name, path.clone(), summary.as_ref());
            entry.has_users = maps_users || summary.is_none_or(|one| !one.users);
            catalog.entries.push(entry);
        }
        for order in search_path.orders() {
            match order {
                Ok(order) => catalog.add_order(order),
                Err(error) => catalog.order_errors.push(error),
            }
        }
        catalog.warnings = search_path.take_warnings();
        if summaries.is_exhausted() {
            let warning =
                "there are too many labs to read them all; the rest are listed with errors";
            catalog.warnings.push(warning.into());
        }
        catalog.sort();
        catalog
    }

    /// Adds the tracks whose ids are new, and the groups outside them. Names that are no lab's are
    /// left out.
    pub fn add_order(&mut self, order: Order) {
        let tracks = order.tracks.into_iter().map(|track| Track {
            id: Some(track.id),
            title: track.title,
            intro: track.intro,
            has_drills: track.drills,
            groups: track.groups,
        });
        let others = Track {
            id: None,
            title: String::new(),
            intro: None,
            has_drills: false,
            groups: order.groups,
        };
        let labs = self.entries.iter().filter(|one| one.kind == Kind::Lab);
        let labs = BTreeSet::from_iter(labs.map(|one| one.name.clone()));
        for mut track in tracks.chain([others]) {
            for group in &mut track.groups {
                group.labs.retain(|name| labs.contains(name.as_str()));
            }
            track.groups.retain(|group| !group.labs.is_empty());
            let is_known = track.id.is_some() && self.tracks.iter().any(|one| one.id == track.id);
            if is_known || track.groups.is_empty() && !track.has_drills {
                continue;
            }
            let members = BTreeSet::from_iter(track.labs().map(Name::as_str));
            for entry in &mut self.entries {
                let is_inside = match entry.kind {
                    Kind::Lab => members.contains(entry.name.as_str()),
                    Kind::Drill => track.has_drills,
                    Kind::Exam => false,
                };
                entry.tracks.extend(track.id.clone().filter(|_| is_inside));
            }
            self.tracks.push(track);
        }
    }

    fn sort(&mut self) {
        let mut places = BTreeMap::new();
        for (at, name) in self.tracks.iter().flat_map(Track::labs).enumerate() {
            places.entry(name.as_str()).or_insert(at);
        }
        self.entries.sort_by_key(|entry| match entry.kind {
            Kind::Lab => (0, *places.get(entry.name.as_str()).unwrap_or(&usize::MAX)),
            Kind::Drill => (1, entry.domain.map_or(usize::MAX, |domain| domain as usize)),
            Kind::Exam => (2, 0),
        });
    }

    /// Notes the run in `session`, whose lab need not be on the search path.
    fn add_run(&mut self, home: &Path, session: &Session) {
        let record = session.load_state::<Record>().unwrap_or_else(|error| {
            self.warnings.push(error.to_string());
            None
        });
        let mut entries = self.entries.iter();
        let known = entries.position(|one| one.kind != Kind::Exam && session.name == *one.name);
        let at = known.unwrap_or_else(|| {
            let dir = record.as_ref().map(|record| record.lab_dir.clone());
            let name = OsStr::new(session.name.as_str());
            let mut entry = Entry::new(Kind::Lab, name, dir.unwrap_or_default(), None);
            entry.title = escape_controls(record.as_ref().map_or("(damaged)", |one| &one.title));
            if let Some(history) = progress::history(home, progress::Kind::Lab, &entry.path) {
                entry.set_history(history);
            }
            self.entries.push(entry);
            self.entries.len() - 1
        });
        let entry = &mut self.entries[at];
        entry.set_running(session.is_running());
        entry.started_at = record.as_ref().map(|record| record.started_at.clone());
        entry.seed = record.as_ref().map(|record| record.seed);
        entry.grade = record.and_then(|record| record.grade);
    }

    /// The entries of one kind.
    pub fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &Entry> + Clone {
        self.entries.iter().filter(move |entry| entry.kind == kind)
    }

    /// The lab or drill `name`.
    pub fn lab(&self, name: &str) -> Option<&Entry> {
        let mut entries = self.entries.iter();
        entries.find(|entry| entry.kind != Kind::Exam && entry.name == name)
    }

    /// The lab or drill with which to practise `competency`: an unsolved one if possible, then one
    /// that is mainly about it, then the least recently done, then the first.
    pub fn practice_for(&self, competency: &str) -> Option<&Entry> {
        let entries = self.entries.iter();
        let entries = entries.filter(|entry| entry.trains(competency) && entry.is_usable());
        entries.min_by_key(|entry| {
            let is_side_topic = entry.competencies[0] != competency;
            let is_solved = entry.status == Status::Solved;
            (is_solved, is_side_topic, entry.graded_at())
        })
    }
}

fn add_exam_run(home: &Path, entry: &mut Entry) -> Result<(), Error> {
    let Ok(name) = Name::from_file_stem(&entry.path) else {
        return Ok(());
    };
    let session = Session::for_exam(home, &name);
    let (state, is_running) = (ExamState::load(&session)?, session.is_running());
    if is_running || state.is_some() {
        entry.set_running(is_running);
    }
    entry.seed = state.as_ref().map(|state| state.seed);
    entry.time_left = state.as_ref().and_then(ExamState::time_left);
    entry.started_at = state.map(|state| state.started_at);
    Ok(())
}
