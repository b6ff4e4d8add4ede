/* Describes hanging transactions. */
#include "console/core/health/condition_causes.h"

#include "console/base/advice.h"
#include "console/core/snapshot/transactions.h"

void transactions_describe_hanging(const struct model *m, struct model_cause *out)
{
    int count = 0;
    FOR_EACH_ITEM(t, m->transactions) {
        if (t->status == TRANSACTION_HANGING && ++count == 1) {
            text_add(out->what, "transaction %s is hanging", t->name);
            out->remedy[0] = '\0';
            cause_propose(out, ADVICE_ABORT_HANGING, "end it with",
                          TEXT_FORMAT("barnabas transaction abort %s", ADVICE_NAME(t->name)));
            text_add(out->symptoms, "it blocks read_committed consumers of ");
            transaction_list_partitions(t, out->symptoms);
            FOR_EACH(p, t->partitions, t->partition_count) {
                if (p->status == TRANSACTION_HANGING) {
                    cause_add_partition(out, p->topic, p->partition);
                }
            }
        }
    }
    if (count > 1) {
        text_add(out->symptoms, " (%s hanging transactions in total)", TEXT_COUNT(count));
    }
}
