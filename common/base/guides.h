/* References to the sections of the manual, for the console's advice and the broker's errors.
 * runbooks.h has those of the runbooks. tests/lint/checks_page_references.py checks that each
 * section exists. */
#pragma once

#define GUIDE(page, heading) "\"" heading "\" in " page

#define GUIDE_SHARED_PASSWORD  GUIDE("upgrading.md", "A cluster that 0.11.0 created")
#define GUIDE_OUTDATED_DIR     GUIDE("credentials.md", "An outdated directory")
#define GUIDE_ROTATION         GUIDE("credentials.md", "Rotation")
#define GUIDE_TWO_COPIES       GUIDE("credentials.md", "Two copies of the directory")
#define GUIDE_MOVING_REPLICAS  GUIDE("operations.md", "Emptying a disk")
#define GUIDE_DISK_SIZING      GUIDE("sizing.md", "Sizing a disk")
#define GUIDE_FULL_LOOP        GUIDE("monitoring.md", "Relieving a full loop")
#define GUIDE_REPLICA_CONFLICT GUIDE("repair.md", "A follower has records that its leader lacks")
#define GUIDE_DISK_COPIES      GUIDE("repair.md", "Copies of disks")
#define GUIDE_DAMAGED_METADATA GUIDE("repair.md", "Damaged metadata")
#define GUIDE_LIVE_HOST        GUIDE("operations.md", "Replacing a live host")
#define GUIDE_UNREADABLE_ROWS  GUIDE("repair.md", "Unreadable rows")
