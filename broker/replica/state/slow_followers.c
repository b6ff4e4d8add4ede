#include "broker/replica/state/slow_followers.h"

enum { LASTING_MS = 3000, EXPIRY_MS = 10000 };

void slow_followers_note(struct slow_followers *slow, int32_t id, int64_t lag_ms, int64_t now_ms)
{
    struct slow_follower *entry =
        ARRAY_FIND(it, slow->items, SLOW_FOLLOWERS_MAX, it->id == id && now_ms < it->expires_ms);
    if (entry == NULL) {
        entry = ARRAY_FIND(it, slow->items, SLOW_FOLLOWERS_MAX, now_ms >= it->expires_ms);
        if (entry == NULL) {
            return;
        }
        *entry = (struct slow_follower){.id = id, .since_ms = now_ms - lag_ms};
    }
    entry->is_lasting = now_ms - entry->since_ms >= LASTING_MS;
    entry->expires_ms = now_ms + EXPIRY_MS;
}

int32_t slow_followers_list(const struct slow_followers *slow, int64_t now_ms,
                            int32_t ids[SLOW_FOLLOWERS_MAX])
{
    int32_t count = 0;
    FOR_EACH(entry, slow->items, SLOW_FOLLOWERS_MAX) {
        if (entry->is_lasting && now_ms < entry->expires_ms) {
            ids[count++] = entry->id;
        }
    }
    return count;
}
