/* A node that owns nothing leaves: it has its record deleted. The request may be applied at any later time, when
 * the node has been given a slot again, or has been restarted and has joined anew. A record says for how long its
 * node may serve and whether it must be asked for promises: it is never deleted under a node that serves.
 * A take-over may hand a slot to a node whose record has just been deleted.
 */
#define CHANGES 3  /* of each key */

bool recorded = 1; bool owns;        /* at the coordinator: the node's record is there; the map gives it a slot */
byte map; byte record; byte identity;  /* revisions */

bool running = 1; bool leaving; bool serves;
byte known_map; bool knows_slot;

bool leave; byte leave_map; byte leave_record; byte leave_identity;  /* may be applied, on these conditions */

#ifdef NO_MAP_BINDING
#define SAME_MAP 1
#else
#define SAME_MAP (leave_map == map)
#endif
#ifdef NO_INCARNATION_BINDING
#define SAME_INCARNATION 1
#else
#define SAME_INCARNATION (leave_record == record && leave_identity == identity)
#endif
#ifdef NO_DRAINING
#define MAY_LEAVE 1
#else
#define MAY_LEAVE (!knows_slot)
#endif
#ifdef NO_READ_OF_RECORD
#define TRUSTS_WATCH 1
#else
#define TRUSTS_WATCH (!leaving)
#endif
#define CHECK assert(recorded || !running || leaving && !serves)

init {
  do
  :: d_step { !owns && map < CHANGES -> printf("a slot is handed to the node\n"); owns = 1; map++ }
  :: d_step { running && known_map != map -> printf("the watch tells the map\n");
       known_map = map; knows_slot = owns; serves = owns && TRUSTS_WATCH; CHECK }
  :: d_step { running && recorded -> printf("the node reads the map and its record\n");
       known_map = map; knows_slot = owns; serves = owns }
  :: d_step { running && serves && known_map == map && map < CHANGES -> printf("the node hands its slot over\n");
       serves = 0; knows_slot = 0; owns = 0; map++; known_map = map }
  :: d_step { running && recorded && known_map == map && record < CHANGES -> printf("the node renews\n"); record++ }

  :: d_step { running && !leave && MAY_LEAVE -> printf("the node asks to have its record deleted\n");
       leaving = 1; leave = 1; leave_map = known_map; leave_record = record; leave_identity = identity }
  :: d_step { leave -> printf("the coordinator judges that\n");
       if :: SAME_MAP && SAME_INCARNATION -> recorded = 0 :: else fi; leave = 0; CHECK }

  :: d_step { running -> printf("the node ends\n"); running = 0; leaving = 0; serves = 0 }
  :: d_step { !running && identity < CHANGES && record < CHANGES && (!owns || map < CHANGES) ->
       printf("it is started again, and joins\n");
       running = 1; recorded = 1; record++; identity++;
       if :: owns -> map++ :: else fi; known_map = map; knows_slot = owns; serves = owns }
  :: d_step { !running -> printf("it stays down\n"); leaving = 0 }
  od
}
