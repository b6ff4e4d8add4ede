/* References to the sections of common/docs/runbooks.md, for the console's advice and the broker's
 * errors. A recovery of several steps is described only there, so that no message contradicts it.
 */
#pragma once

#define RUNBOOK(heading) "\"" heading "\" in runbooks.md"

#define RUNBOOK_DEAD_HOST       RUNBOOK("Dead host")
#define RUNBOOK_EMPTY_BROKER    RUNBOOK("Empty broker")
#define RUNBOOK_DUPLICATE_NODE  RUNBOOK("Duplicate node")
#define RUNBOOK_MISSING_DISK    RUNBOOK("Missing disk")
#define RUNBOOK_FULL_DISK       RUNBOOK("Full disk")
#define RUNBOOK_LOST_QUORUM     RUNBOOK("Lost quorum")
#define RUNBOOK_LOST_METADATA   RUNBOOK("Lost metadata")
#define RUNBOOK_WRONG_CLOCK     RUNBOOK("Wrong clock")
#define RUNBOOK_WRONG_RETENTION RUNBOOK("Wrong retention")
#define RUNBOOK_CERTIFICATES    RUNBOOK("Expired certificates")
#define RUNBOOK_LOCKED_OUT      RUNBOOK("Locked-out administrator")
#define RUNBOOK_LEAK            RUNBOOK("A credential has leaked")
#define RUNBOOK_LOST_DIRECTORY  RUNBOOK("Lost cluster directory")
