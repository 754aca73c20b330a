// The recent course of etcd's revision, as this page saw it. A restore shows as a fall.

import { session } from "./storage.js";

const MAX_SAMPLES = 180;

export const forgetTimeline = (lab) => session.set(`timeline ${lab}`, null);

/**
 * Adds a sample, and returns `{ revisions, news }`. A revision is null while there was no leader,
 * and `news` describes the last fall or change of the cluster's ID.
 * @param {Desk.Member[]} members
 */
export function record(lab, members) {
  /** @type {{ revisions: number[], last: Desk.MemberStatus, news: string }} */
  const timeline = session.get(`timeline ${lab}`) ?? { revisions: [], last: null, news: null };
  // Only a leader is sure to have every revision; a member that joins starts from the first.
  const leaders = members.map(({ status }) => status).filter((status) => status?.is_leader);
  const { last } = timeline;
  const [now] = leaders.toSorted((a, b) => b.revision - a.revision);
  timeline.revisions = [...timeline.revisions, now?.revision ?? null].slice(-MAX_SAMPLES);
  if (now && last && leaders.length === 1) {
    const isNew = now.cluster_id !== last.cluster_id;
    if (now.revision < last.revision) {
      const fall = `etcd went back from revision ${last.revision} to ${now.revision}`;
      timeline.news = isNew ? `${fall}, as a new cluster` : fall;
    } else if (isNew) timeline.news = `etcd is a new cluster, from revision ${now.revision} on`;
  }
  timeline.last = now ?? last;
  session.set(`timeline ${lab}`, timeline);
  return timeline;
}
