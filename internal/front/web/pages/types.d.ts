// The JSON of the routes, as far as the pages use it. Package web and package admin define it.

interface Identity { node: string; user: string; logged_in: boolean; ended: string }
interface Sample { time_s: number; nodes: number; ops: number; errors: number; ms: number[] | null }
interface Member { id: string; addr: string; http_addr: string; zone: string; state: string; since_ms: number }
interface Members { cluster: string; replicas: number; replace_after_ms: number; nodes: Member[] }
interface Token { at: number; node: string }
interface Route { at: number; successors: Token[]; fingers: Token[] }
interface Tablet {
  slots: [number, number]; keys: number; bytes: number; reads: number; writes: number; cpu_percent: number; leader: string; replicas: string[];
  split?: { step: string; done: number; total: number };
}
interface Standby { source: string; time_ms: number; period?: number }
interface Backup { name: string; time_ms: number; keys: number; bytes: number }
interface Move { keys: number; moved: number; cancelled: string; problem: string }
interface Search { fullest_node: { id: string; bytes: number; limit_bytes: number }; building_shards: number; built_percent: number }
interface Index {
  name: string; documents: number; failures: number; counted_percent: number; bytes: number; shards: number; building_shards: number;
  built_percent: number; unfit_leaders: number; unfit_followers: number; needed_bytes: number;
}
interface Status {
  healthy: boolean; why: string[]; warnings?: string[]; empty_nodes?: { nodes: string[]; why: string };
  families?: { learned: number; advice: string }; move?: Move; search?: Search;
  links?: { nodes: [string, string]; rtt_us: number }[];
  nodes: { up: number; suspect: number; down: number };
  tablets: { total: number; under_replicated: number; unavailable: number; moving: number; splitting: number; keys: number; bytes: number };
  workers: { name: string; state: string; why: string; bytes_per_s: number; eta_s: number }[] | null;
  upgrade: { format: number; next_step: string; nodes: { id: string; version: string }[] | null };
  backups: { latest: Backup | null; failed: Backup | null; archive?: { time_ms: number; gap_ms: number } | null; standby?: Standby | null };
}
interface ClusterEvent { time_ms: number; tone: string; text: string; command?: string }
interface Health {
  status: Status;
  events: ClusterEvent[];
  repair: { done: number; total: number; left_s: number } | null;
}
interface Lookup {
  key: string; slot: number; tablet: number; slots: [number, number]; mode: string;
  leader: { id: string } | null; replicas: { id: string }[]; path: { id: string; addr: string; rtt_us: number }[];
}
interface Named { name: string; id: string }
interface HotKey extends Named { db: number; reads: number; writes: number; copies: number; load: Load }
interface NotableKeys { hot: HotKey[]; largest: { key: string; database: number; type: string; bytes: number } | null; indexes: Index[] }
interface Key extends Named { type: string; bytes: number | null; ttl_ms: number | null; slot: number }
interface KeyPage { keys: Key[]; cursor: string }
interface Group { name: string; consumers: number; pending: number; delivered: string; lag: number | null }
type Cell = string | { text: string; length: number; digest: string };
interface Part { text: string; offset: number; end: number; length: number }
interface Value {
  name: string; type: string; ttl: string; length: number; columns: string[]; rows: Cell[][]; next: string; part?: Part;
  groups?: Group[]; all_groups?: number; nodes?: JSONNode[];
}
interface JSONNode { name: string; type: string; bytes: number; text: string; path: string; whole: string }
interface Limit {
  maxmemory: number; keys: number; bytes: number; counted_percent: number; full: boolean; hits: number; misses: number; evictions: number;
}
interface Keyspace { prefix: string; db: number; promise: string; learned: boolean; slot: number; tablet: number; state: string; limit: Limit | null }
interface MissingNode { id: string; addr: string; why: string }
interface NodeFigures {
  node: string; store_bytes: number; disk_free: number; disk_bytes: number; resident: number; memory_budget: number; busy: number;
  search_bytes?: number; processors: number; connections: number; max_connections: number; uptime_ms: number;
}
interface Calls { name: string; calls: number; rejected: number; failed: number; us: number }
interface Figures { time_ms: number; nodes: NodeFigures[]; commands: Calls[]; missing_nodes: MissingNode[] }
interface SlowCommand {
  node: string; time_ms: number; took_us: number; work_us: number; args: string[]; hidden: boolean; pipelined: number; user: string; addr: string; name: string;
}
interface Slowlog { commands: SlowCommand[]; culprits: SlowCommand[]; total: number; missing_nodes: MissingNode[] }
interface Load { commands_per_second: number; bytes_per_second: number; work_us_per_second: number }
interface ClientGroup { host: string; user: string; name: string; library: string; connections: number; blocked: number; commands: number; load: Load }
interface Connection {
  node: string; addr: string; user: string; name: string; database: number; age_s: number; idle_s: number; blocked: boolean;
  last_command: string; commands: number; bytes_in: number; bytes_out: number;
}
interface UserLoad {
  name: string; limits: { max_clients: number; max_work_us_per_second: number }; connections: number; commands_per_second: number;
  bytes_per_second: number; work_us_per_second: number; held_us_per_second: number; refused: number;
}
interface Clients { total: number; users: UserLoad[]; groups: ClientGroup[]; costliest: ClientGroup[]; connections: Connection[]; missing_nodes: MissingNode[] }
interface PrefixUsage { database: number; prefix: string; is_key: boolean; keys: number; bytes: number; measured: number; children: PrefixUsage[] }
interface Usage { databases: PrefixUsage[]; share: number; missing_tablets: { tablet: number; why: string }[]; missing_nodes: MissingNode[] }

/** The latest event of each kind, and the id of the node that sends them. */
interface State {
  self: string; beat: number; samples: Sample[]; health?: Health; members?: Members; positions: Record<string, number[]>;
  tablets: Tablet[]; changes: ClusterEvent[]; proposed: string[]; warnings: string[]; refused: Record<string, string>;
}
/** A view draws the state after each change. open is called when the visitor enters it, and when its address changes. */
interface View { draw(): void; open?(entered: boolean): void }
/** The address of the view Data. key is the id of the open key. */
interface Place { db: string; search: string; key: string | null }
type Child = Node | string | false | null | undefined;

// The scripts in lib define d3 and uPlot. The types of uPlot declare its name themselves.
declare const d3: typeof import("d3-shape");
