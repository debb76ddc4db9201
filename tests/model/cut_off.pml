/* An owner is cut off from its standby, serves on by the coordinator, and fails. It writes its roster into its record.
 * The standby goes by the newer of that roster and its own copy: either must have every change that was confirmed.
 *
 * standby.pml shows that a roster with all confirmed changes is enough. Renewals are numbered, and are applied late.
 */
#define VERSIONS 3
#define RENEWALS 3
#define NONE 255

byte version = 1; byte confirmed = 1;
byte asked; byte applied; byte written;   /* renewals: as last asked for, at the coordinator, as the owner knows */
byte roster[RENEWALS + 1] = NONE;         /* the version in each renewal */
byte kept = 1;                            /* by the standby, as the owner knows */
byte copy = 1;                            /* 0: the standby has restarted, and the owner has sent it nothing yet */
bool taken;

#ifdef NO_ASKED_RECORD
#define MAY_BE_CURRENT(i) (i == written)
#else
#define MAY_BE_CURRENT(i) (i >= written)
#endif
#ifdef NO_RECORDED_LIMIT
#define ALLOWS(i) true
#else
#define ALLOWS(i) (!MAY_BE_CURRENT(i) || roster[i] >= version || kept == version)
#endif
#ifdef NO_OWN_COPY
#define HAS_COPY true
#else
#define HAS_COPY (copy != 0)
#endif

init {
  do
  :: d_step { !taken && version < VERSIONS -> printf("the roster changes\n"); version++ }
  :: d_step { !taken && asked < RENEWALS -> printf("the owner renews with its roster\n"); asked++; roster[asked] = version }
  :: d_step { !taken && asked < RENEWALS -> printf("the owner renews without it\n"); asked++ }
  :: d_step { !taken && applied < asked -> printf("a renewal is applied\n"); applied++ }
  :: d_step { written < applied -> printf("the owner hears of that\n"); written = applied }
  :: d_step { !taken -> printf("an update gets through\n"); copy = version; kept = version }
  :: d_step { printf("the standby restarts\n"); copy = 0 }
  :: d_step { !taken && ALLOWS(1) && ALLOWS(2) && ALLOWS(3) -> printf("the roster is confirmed\n"); confirmed = version }
  :: d_step { !taken -> printf("the slot is taken over\n"); taken = 1 }
  :: d_step { taken && roster[applied] != NONE && HAS_COPY -> printf("the standby goes by the newer roster\n");
       assert(roster[applied] >= confirmed || copy >= confirmed) }
  :: taken
  od
}
