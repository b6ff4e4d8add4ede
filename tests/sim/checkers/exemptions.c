#include "tests/sim/checkers/exemptions.h"

#include <inttypes.h>
#include <stdio.h>

static const struct {
    const char *name;
    enum { EXCUSED, SKIPPED } effect;
    const char *reason;
    const char *guide; /* NULL unless the row is a limit of the product. */
} rows[EXEMPTIONS] = {
#define X(name, effect, reason)            {#name, effect, reason, NULL},
#define LIMIT(name, effect, guide, reason) {#name, effect, reason, guide},
    EXEMPTION_TABLE(X, LIMIT)
#undef LIMIT
#undef X
};

static uint64_t counts[EXEMPTIONS];

void exemption_count(enum exemption exemption)
{
    counts[exemption]++;
}

void exemptions_print_counts(void)
{
    int unused = 0;
    printf("exemptions:");
    for (int i = 0; i < EXEMPTIONS; i++) {
        if (counts[i] > 0) {
            printf(" %s %" PRIu64 ",", rows[i].name, counts[i]);
        } else {
            unused++;
        }
    }
    printf(" %d unused\n", unused);
}

void exemptions_print_table(void)
{
    for (int i = 0; i < EXEMPTIONS; i++) {
        printf("%-26s %10" PRIu64 " %s  %s", rows[i].name, counts[i],
               rows[i].effect == EXCUSED ? "excused" : "skipped", rows[i].reason);
        if (rows[i].guide != NULL) {
            printf(" LIMIT: %s", rows[i].guide);
        }
        putchar('\n');
    }
}
