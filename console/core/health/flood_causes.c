/* Describes the clients that dominate a busy broker. */
#include "console/core/health/condition_causes.h"

#include "console/core/snapshot/clients.h"

void client_flood_name(const struct client_flood *flood, char out[TEXT_MAX])
{
    if (flood->client_id == NULL) {
        text_add(out, "user %.100s at %.64s", flood->user, flood->host);
    } else {
        text_add(out, "client %.100s (%.100s at %.64s)",
                 client_label(flood->client_id, TEXT_BUFFER), flood->user, flood->host);
    }
}

/* Appends "4200 requests/s, 93% of the broker's". */
static void client_flood_amount(const struct client_flood *flood, char out[TEXT_MAX])
{
    if (flood->measure == CLIENT_REQUESTS) {
        text_add(out, "%s requests/s", text_group_digits(TEXT_RATE(flood->rate_milli)));
    } else {
        text_add(out, "%s/s %s", TEXT_SIZE(flood->rate_milli / 1000),
                 flood->measure == CLIENT_BYTES_IN ? "in" : "out");
    }
    text_add(out, ", %d%% of the broker's total", flood->percent);
}

int64_t clients_count_floods(const struct model *m)
{
    return clients_of(m)->flood_count;
}

static bool same_source(const struct client_flood *a, const struct client_flood *b)
{
    return strcmp(a->user, b->user) == 0 && strcmp(a->host, b->host) == 0 &&
           str_equal(a->client_id, b->client_id);
}

/* A client chooses its own id, so a shell must not interpret any of the command's characters. The
 * size limit also excludes the names that a broker has truncated. */
static bool is_safe_to_paste(const char *command)
{
    enum { MAX_BYTES = 250 };
    size_t size = strspn(command, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
                                  " %+,-./:=@_");
    return command[size] == '\0' && size <= MAX_BYTES;
}

const char *client_flood_quota_command(const char *user, const char *client_id,
                                       enum client_measure measure, char out[TEXT_MAX])
{
    LOCAL_ARENA(arena);
    const char *command = client_quota_command(&arena, user, client_id, measure);
    return is_safe_to_paste(command) ? text_format(out, "%s", command) : NULL;
}

void clients_describe_floods(const struct model *m, struct model_cause *out)
{
    const struct model_clients *all = clients_of(m);
    const struct client_flood *worst = all->floods;
    for (int i = 1; i < all->flood_count; i++) {
        worst = all->floods[i].percent > worst->percent ? &all->floods[i] : worst;
    }
    int same = ARRAY_SUM(int, item, all->floods, all->flood_count, same_source(worst, item));
    client_flood_name(worst, out->what);
    text_add(out->what, " floods broker %d", (int)worst->broker);
    cause_add_broker(out, worst->broker);
    if (same > 1) {
        text_add(out->what, " and %d more", same - 1);
    }
    client_flood_amount(worst, out->symptoms);
    if (all->flood_count > same) {
        text_add(out->symptoms, "; other clients flood %d more", all->flood_count - same);
    }
    const char *command =
        client_flood_quota_command(worst->user, worst->client_id, worst->measure, TEXT_BUFFER);
    text_add(out->remedy, ": press = on it in Clients");
    if (command != NULL) {
        text_add(out->remedy, ", or run: %sLIMIT", command);
    }
}
