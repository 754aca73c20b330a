//! Iteration over a tree in key order, across both on-disk pages and dirty nodes.

use std::sync::Arc;

use bytes::Bytes;

use crate::node::{Child, Items, Node, child_index, too_deep};
use crate::pager::{MAX_DEPTH, Pager, ReadAhead};
use crate::{Page, Result};

/// A key and its value; the value of a nested bucket is `None`.
///
/// Both keep their whole page in memory, so copy them for long-term storage.
pub type Pair = (Bytes, Option<Bytes>);

/// The root of a tree or subtree.
#[derive(Clone)]
pub(crate) enum Start<'tx> {
    Page(u64),
    Inline(Arc<Page>),
    Node(&'tx Node),
}

/// A page or node on the way down.
#[derive(Clone)]
pub(crate) enum View<'tx> {
    Page(Arc<Page>),
    Node(&'tx Node),
}

impl<'tx> View<'tx> {
    fn len(&self) -> usize {
        match self {
            View::Page(page) => page.len(),
            View::Node(node) => node.len(),
        }
    }

    fn is_leaf(&self) -> bool {
        match self {
            View::Page(page) => page.is_leaf(),
            View::Node(node) => matches!(node.items, Items::Leaf(_)),
        }
    }

    fn id(&self) -> u64 {
        match self {
            View::Page(page) => page.id(),
            View::Node(node) => node.page_id(),
        }
    }

    fn key(&self, index: usize) -> Bytes {
        match self {
            View::Page(page) => page.key_bytes(index),
            View::Node(node) => match &node.items {
                Items::Branch(items) => items[index].key.clone(),
                Items::Leaf(items) => items[index].key.clone(),
            },
        }
    }

    /// Index of the child of a branch that covers the key.
    fn child_index(&self, key: &[u8]) -> usize {
        match self {
            View::Page(page) => page.child_index(key),
            View::Node(node) => match &node.items {
                Items::Branch(items) => child_index(items, key),
                Items::Leaf(_) => 0,
            },
        }
    }

    /// Returns the index of the leaf's first key `>= key`, and whether it is an exact match.
    fn lower_bound(&self, key: &[u8]) -> (usize, bool) {
        match self {
            View::Page(page) => page.lower_bound(key),
            View::Node(node) => match &node.items {
                Items::Leaf(items) => {
                    match items.binary_search_by(|item| item.key.as_ref().cmp(key)) {
                        Ok(index) => (index, true),
                        Err(index) => (index, false),
                    }
                }
                Items::Branch(_) => (0, false),
            },
        }
    }

    /// The child of a branch.
    fn child(&self, index: usize) -> Start<'tx> {
        match self {
            View::Page(page) => Start::Page(page.child(index)),
            View::Node(node) => match &node.items {
                Items::Branch(items) => match &items[index].child {
                    Child::Page(id) => Start::Page(*id),
                    Child::Node(node) => Start::Node(node),
                },
                Items::Leaf(_) => Start::Page(0),
            },
        }
    }

    /// The value of a leaf element, and whether it is a bucket.
    fn value(&self, index: usize) -> (Bytes, bool) {
        match self {
            View::Page(page) => (page.value_bytes(index), page.is_bucket(index)),
            View::Node(node) => match &node.items {
                Items::Leaf(items) => (items[index].value.clone(), items[index].is_bucket()),
                Items::Branch(_) => (Bytes::new(), false),
            },
        }
    }

    fn pair(&self, index: usize) -> Pair {
        let (value, bucket) = self.value(index);
        (self.key(index), (!bucket).then_some(value))
    }
}

/// A readable tree: its root and the source of its pages.
#[derive(Clone)]
pub(crate) struct Tree<'tx> {
    pub(crate) pager: &'tx Pager,
    /// The high water mark of the commit that is read.
    pub(crate) high: u64,
    pub(crate) start: Start<'tx>,
}

impl<'tx> Tree<'tx> {
    fn view(&self, start: &Start<'tx>) -> Result<View<'tx>> {
        Ok(match start {
            Start::Page(id) => View::Page(self.pager.load(*id, self.high)?),
            Start::Inline(page) => View::Page(page.clone()),
            Start::Node(node) => View::Node(node),
        })
    }

    /// The value of a key and whether it is a bucket.
    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<(Bytes, bool)>> {
        let mut view = self.view(&self.start)?;
        for _ in 0..MAX_DEPTH {
            if view.is_leaf() {
                let (index, exact) = view.lower_bound(key);
                return Ok(exact.then(|| view.value(index)));
            }
            view = self.view(&view.child(view.child_index(key)))?;
        }
        Err(too_deep(self.pager, view.id()))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    /// Not positioned yet.
    Unset,
    /// On the element that the stack leads to.
    At,
    /// Before the first element.
    Front,
    /// Past the last element.
    Back,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    Forth,
    Back,
}

/// Walks the keys of a bucket in order.
///
/// A new cursor is unpositioned: [`Cursor::next`] moves to the first element and [`Cursor::prev`]
/// to the last. Past the end, `next` stays put and `prev` returns the last element; the reverse
/// holds before the start. Keys must increase from leaf to leaf, so a cycle in a damaged tree
/// causes an error instead of an endless loop.
pub struct Cursor<'tx> {
    tree: Tree<'tx>,
    stack: Vec<(View<'tx>, usize)>,
    place: Position,
    read_ahead: Option<ReadAhead>,
}

impl<'tx> Cursor<'tx> {
    pub(crate) fn new(tree: Tree<'tx>) -> Cursor<'tx> {
        Cursor {
            tree,
            stack: Vec::new(),
            place: Position::Unset,
            read_ahead: None,
        }
    }

    pub(crate) fn reading_ahead(mut self) -> Self {
        self.read_ahead = Some(ReadAhead::default());
        self
    }

    /// Moves to the first element and returns it; `None` if there is none.
    pub fn first(&mut self) -> Result<Option<Pair>> {
        self.first_or_last(Direction::Forth)
    }

    /// Moves to the last element and returns it; `None` if there is none.
    pub fn last(&mut self) -> Result<Option<Pair>> {
        self.first_or_last(Direction::Back)
    }

    /// Moves to the first element whose key is `>= key` and returns it; `None` if there is none.
    pub fn seek(&mut self, key: &[u8]) -> Result<Option<Pair>> {
        self.stack.clear();
        self.place = Position::Unset;
        let mut view = self.tree.view(&self.tree.start)?;
        loop {
            if view.is_leaf() {
                let (index, _) = view.lower_bound(key);
                let len = view.len();
                if index < len {
                    let pair = view.pair(index);
                    self.stack.push((view, index));
                    self.place = Position::At;
                    return Ok(Some(pair));
                }
                self.stack.push((view, len.saturating_sub(1)));
                return self.step(Direction::Forth);
            }
            let index = view.child_index(key);
            let child = view.child(index);
            self.push(view, index)?;
            view = self.tree.view(&child)?;
        }
    }

    /// Moves to the next element and returns it; `None` at the end.
    #[allow(clippy::should_implement_trait)]
    pub fn next(&mut self) -> Result<Option<Pair>> {
        match self.place {
            Position::Unset | Position::Front => self.first(),
            Position::Back => Ok(None),
            Position::At => {
                // Fast path: stay on the same leaf.
                if let Some((view, index)) = self.stack.last_mut()
                    && *index + 1 < view.len()
                {
                    *index += 1;
                    return Ok(Some(view.pair(*index)));
                }
                self.step(Direction::Forth)
            }
        }
    }

    /// Moves to the previous element and returns it; `None` at the start.
    pub fn prev(&mut self) -> Result<Option<Pair>> {
        match self.place {
            Position::Unset | Position::Back => self.last(),
            Position::Front => Ok(None),
            Position::At => {
                if let Some((view, index)) = self.stack.last_mut()
                    && *index > 0
                {
                    *index -= 1;
                    return Ok(Some(view.pair(*index)));
                }
                self.step(Direction::Back)
            }
        }
    }

    fn push(&mut self, view: View<'tx>, index: usize) -> Result<()> {
        if self.stack.len() >= MAX_DEPTH {
            return Err(too_deep(self.tree.pager, view.id()));
        }
        self.stack.push((view, index));
        Ok(())
    }

    /// Descends from `start` along its first or last children to a leaf.
    fn descend(&mut self, start: &Start<'tx>, way: Direction) -> Result<u64> {
        let mut view = match (start, &mut self.read_ahead) {
            (Start::Page(id), Some(ahead)) => View::Page(Arc::new(ahead.read(
                self.tree.pager,
                *id,
                self.tree.high,
            )?)),
            _ => self.tree.view(start)?,
        };
        let mut pages = 1;
        loop {
            let index = match way {
                Direction::Forth => 0,
                Direction::Back => view.len().saturating_sub(1),
            };
            if view.is_leaf() {
                self.push(view, index)?;
                return Ok(pages);
            }
            let child = view.child(index);
            self.push(view, index)?;
            view = self.tree.view(&child)?;
            pages += 1;
        }
    }

    fn first_or_last(&mut self, way: Direction) -> Result<Option<Pair>> {
        self.stack.clear();
        self.place = Position::Unset;
        let start = self.tree.start.clone();
        self.descend(&start, way)?;
        match self.stack.last() {
            Some((view, index)) if view.len() > 0 => {
                let pair = view.pair(*index);
                self.place = Position::At;
                Ok(Some(pair))
            }
            _ => self.step(way),
        }
    }

    /// Leaves the current leaf for the next one that is not empty.
    fn step(&mut self, way: Direction) -> Result<Option<Pair>> {
        let mut bound = None;
        if let Some((leaf, _)) = self.stack.pop()
            && leaf.len() > 0
        {
            let (first, last) = (leaf.key(0), leaf.key(leaf.len() - 1));
            bound = Some(match way {
                Direction::Forth => first.max(last),
                Direction::Back => first.min(last),
            });
        }
        let mut pages = 0;
        while let Some((view, index)) = self.stack.last_mut() {
            let moved = match way {
                Direction::Forth => (*index + 1 < view.len()).then(|| *index + 1),
                Direction::Back => index.checked_sub(1),
            };
            let Some(moved) = moved else {
                self.stack.pop();
                continue;
            };
            *index = moved;
            let child = view.child(moved);
            pages += self.descend(&child, way)?;
            // Skip empty leaves, bounded by the page count in case of a cycle.
            if pages > self.tree.high + MAX_DEPTH as u64 {
                self.place = Position::Unset;
                return Err(too_deep(self.tree.pager, 0));
            }
            if let Some(pair) = self.current_element(way, &bound)? {
                return Ok(Some(pair));
            }
        }
        self.place = match way {
            Direction::Forth => Position::Back,
            Direction::Back => Position::Front,
        };
        Ok(None)
    }

    /// The element at the top of the stack; `None`, and the leaf popped, if
    /// the leaf is empty.
    fn current_element(&mut self, way: Direction, bound: &Option<Bytes>) -> Result<Option<Pair>> {
        let Some((leaf, index)) = self.stack.last() else {
            return Ok(None);
        };
        if leaf.len() == 0 {
            self.stack.pop();
            return Ok(None);
        }
        let pair = leaf.pair(*index);
        let in_order = bound.as_ref().is_none_or(|bound| match way {
            Direction::Forth => pair.0 > *bound,
            Direction::Back => pair.0 < *bound,
        });
        if !in_order {
            let id = leaf.id();
            self.place = Position::Unset;
            return Err(self.tree.pager.corrupt(
                id,
                "keys to increase from leaf to leaf",
                "a key that is out of order",
            ));
        }
        self.place = Position::At;
        Ok(Some(pair))
    }
}
