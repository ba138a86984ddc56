import type { Overview } from "../api/types";
import { ApplicationsView, ApplicationView } from "../applications/applications";
import { BackupsView } from "../backups/backups";
import { Loaded } from "../components/basics";
import { InstanceView } from "../instances/instance";
import { InstancesView } from "../instances/list";
import { ImagesView, NetworksView, StorageView } from "../inventory/inventory";
import { MapView } from "../members/map";
import { MembersView, MemberView } from "../members/members";
import { OverviewView } from "../overview/overview";
import { ProtectionView } from "../overview/protection";
import { useOverview } from "../state/session";
import { TimelineView } from "../timeline/timeline";

export interface Section {
  /** The first part of the URL. Without its final "s", the id leads to `detail`. */
  id: string;
  title: string;
  /** "cluster" needs a role in the cluster, and "project" follows the selected project. */
  scope?: "cluster" | "project";
  view: JSX.Element;
  detail?: (parts: string[]) => JSX.Element;
}

function WithOverview({ View, name = "" }: { View: (props: { overview: Overview; name: string }) => JSX.Element; name?: string }): JSX.Element {
  return <Loaded from={useOverview()}>{(overview) => <View overview={overview} name={name} />}</Loaded>;
}

export const sections: Section[] = [
  { id: "", title: "Overview", scope: "cluster", view: <WithOverview View={OverviewView} /> },
  { id: "map", title: "Map", scope: "cluster", view: <WithOverview View={MapView} /> },
  { id: "timeline", title: "Timeline", scope: "project", view: <TimelineView /> },
  { id: "instances", title: "Instances", scope: "project", view: <InstancesView />, detail: ([project = "", name = "", tab = ""]) => <InstanceView {...{ project, name, tab }} /> },
  { id: "applications", title: "Applications", scope: "project", view: <ApplicationsView />, detail: ([project = "", name = ""]) => <ApplicationView {...{ project, name }} /> },
  { id: "protection", title: "Protection", scope: "cluster", view: <ProtectionView /> },
  { id: "backups", title: "Backups", scope: "cluster", view: <WithOverview View={BackupsView} /> },
  { id: "members", title: "Members", scope: "cluster", view: <WithOverview View={MembersView} />, detail: ([name]) => <WithOverview View={MemberView} name={name} /> },
  { id: "networks", title: "Networks", scope: "project", view: <NetworksView /> },
  { id: "storage", title: "Storage", view: <StorageView /> },
  { id: "images", title: "Images", scope: "project", view: <ImagesView /> },
];
