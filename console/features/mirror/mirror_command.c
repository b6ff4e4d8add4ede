#include "console/features/mirror/mirror_command.h"

#include <fnmatch.h>
#include <signal.h>

#include "console/client/config/connection_options.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/action_steps.h"
#include "console/features/mirror/commands.h"
#include "console/features/settings/settings.h"

enum { WAIT_MS = 100, DEFAULT_FIRST_COPY_RATE = 100000000 };

enum err mirror_command_prepare(struct options *o, struct err_text *text)
{
    const struct mirror_command_options *given = o->own;
    int64_t replicas = 1;
    if (given->source == NULL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s needs --source, with the address of the cluster to copy from or its "
                        "name in console.ini; -b or -c selects the destination",
                        o->command->name);
    }
    if (given->replicas != NULL &&
        (!str_parse_unsigned(given->replicas, INT16_MAX, &replicas) || replicas == 0)) {
        return ERR_FAIL(text, ERR_INVALID, "--replication-factor %.40s: expected a number above 0",
                        given->replicas);
    }
    return ERR_NONE;
}

static enum err load_source(struct mirror_command *c, struct err_text *text)
{
    const struct mirror_command_options *given = c->given;
    bool is_address = strchr(given->source, ':') != NULL;
    c->source = (struct target){.bootstrap = is_address ? given->source : NULL,
                                .context = is_address ? NULL : given->source};
    if (given->source_config != NULL) {
        c->source.set[c->source.set_count++] =
            (struct target_option){"source-config", "command.config", given->source_config};
    }
    enum err error = context_apply(&c->source, &c->source_context, text);
    if (error == ERR_NONE) {
        if (c->source.notice[0] != '\0') {
            PRINT_ERROR("%s", TEXT_SAFE(c->source.notice));
        }
        error = connection_options_new(c->source_context.settings, &c->source.connection, text);
    }
    if (error != ERR_NONE) {
        err_wrap(text, "--source%s", is_address ? "" : " (an address needs its port)");
    }
    return error;
}

static enum err parse_overrides(struct mirror_command *c, struct mirror_settings *out,
                                struct err_text *text)
{
    struct config_list list;
    RETURN_IF_ERROR(config_list_parse(&list, &c->arena, c->given->configs.items,
                                      c->given->configs.count, false, text));
    FOR_EACH_ITEM(change, list) {
        if (strcmp(change->key, MIRROR_SOURCE_SETTING) == 0) {
            return ERR_FAIL(text, ERR_INVALID, "--config: the mirror sets %s itself", change->key);
        }
        *PUSH_ITEM(&c->arena, *out) =
            (struct mirror_setting){change->key, change->value, MIRROR_SETTING_OWN};
    }
    return ERR_NONE;
}

static void print_line(UNUSED void *ctx, bool is_warning, const char *text)
{
    LOCAL_BYTES(line);
    text_append_sanitized(&line, text);
    PRINT_ERROR("%s%.*s", is_warning ? "warning: " : "", (int)line.size, (const char *)line.data);
}

static void on_sampled(void *ctx)
{
    struct mirror_command *c = ctx;
    c->sample_count++;
    session_stop(&c->session);
}

static void on_signal(void *ctx, UNUSED int number)
{
    struct mirror_command *c = ctx;
    c->is_interrupted = true;
    session_stop(&c->session);
}

void mirror_command_wait(struct mirror_command *c)
{
    session_set_deadline(&c->session, WAIT_MS);
    session_run(&c->session);
    session_clear_deadline(&c->session);
    arena_free(&c->status_arena);
    c->status = mirror_status(c->mirror, &c->status_arena);
}

int mirror_command_open(struct mirror_command *c, const struct options *o, bool is_for_promotion,
                        bool waits_for_ever, struct err_text *text)
{
    *c = (struct mirror_command){.options = o, .given = o->own};
    session_open(&c->session, &(struct session_events){.signal = on_signal}, c);
    struct mirror_options options = {
        .source = &c->source,
        .destination = &o->target,
        .patterns = o->words,
        .pattern_count = o->word_count,
        .excluded = c->given->excluded,
        .replication_factor = (int16_t)strtol(text_or(c->given->replicas, "-1"), NULL, 10),
        .first_copy_rate = o->copy.rate > 0 ? o->copy.rate : DEFAULT_FIRST_COPY_RATE,
        .is_for_promotion = is_for_promotion,
        .is_preview = o->dry_run,
        .log = print_line,
        .sampled = is_for_promotion ? on_sampled : NULL,
        .ctx = c};
    if (load_source(c, text) != ERR_NONE ||
        parse_overrides(c, &options.overrides, text) != ERR_NONE ||
        mirror_new(&c->session.loop, &options, &c->mirror, text) != ERR_NONE) {
        return RUN_ACTION_USAGE;
    }
    session_catch_signal(&c->session, SIGINT);
    session_catch_signal(&c->session, SIGTERM);
    uint64_t deadline_ms = uv_now(&c->session.loop) + (uint64_t)mirror_command_timeout_ms(o);
    do {
        mirror_command_wait(c);
    } while (!c->status.knows_topics && !mirror_is_own_source(c->mirror) && !c->is_interrupted &&
             (waits_for_ever || (uv_now(&c->session.loop) < deadline_ms && !c->status.is_denied)));
    if (mirror_is_own_source(c->mirror)) {
        return ERR_FAIL(text, RUN_ACTION_USAGE, MIRROR_COMMAND_OWN_SOURCE);
    }
    if (!c->status.knows_topics) {
        return ERR_FAIL(text, RUN_ACTION_UNKNOWN, "%.400s",
                        c->is_interrupted ? "interrupted; nothing was changed"
                        : c->status.failure[0] != '\0'
                            ? c->status.failure
                            : "a cluster has not described its topics in time; raise --timeout");
    }
    return RUN_ACTION_DONE;
}

void mirror_command_close(struct mirror_command *c)
{
    if (c->mirror != NULL) {
        mirror_free(c->mirror);
    }
    session_close(&c->session);
    connection_options_free(c->source.connection);
    context_free(&c->source_context);
    arena_free(&c->arena);
    arena_free(&c->status_arena);
}

int64_t mirror_command_timeout_ms(const struct options *o)
{
    enum { DEFAULT_MS = 40000 }; /* Longer than one request, whose error says more. */
    return o->has_timeout ? o->timeout_ms : DEFAULT_MS;
}

bool mirror_command_await_comparison(struct mirror_command *c, struct err_text *text)
{
    uv_update_time(&c->session.loop);
    uint64_t deadline_ms =
        uv_now(&c->session.loop) + (uint64_t)mirror_command_timeout_ms(c->options);
    while (!c->status.has_compared) {
        if (c->is_interrupted || uv_now(&c->session.loop) >= deadline_ms) {
            return ERR_FAIL(text, false, "the copies could not be compared with the source: %.400s",
                            c->is_interrupted              ? "interrupted"
                            : c->status.failure[0] != '\0' ? c->status.failure
                                                           : "a partition has no leader");
        }
        mirror_command_wait(c);
    }
    return true;
}

struct difference {
    const char *text;
    const char *topic;
};

DEFINE_ORDER(by_text, struct difference, strcmp(a->text, b->text), strcmp(a->topic, b->topic))

void mirror_command_print_differences(const struct mirror_command *c)
{
    LOCAL_ARENA(arena);
    struct {
        struct difference *items;
        int32_t count;
    } all = {0};
    FOR_EACH_ITEM(topic, c->status.topics) {
        FOR_EACH_ITEM(finding, topic->findings) {
            if (finding->kind <= MIRROR_FINDING_NOTICE) {
                *PUSH_ITEM(&arena, all) = (struct difference){
                    finding->text,
                    finding->partition < 0
                        ? topic->name
                        : arena_printf(&arena, "%s-%d", topic->name, finding->partition)};
            }
        }
    }
    ARRAY_SORT(all.items, all.count, by_text);
    FILE *to = action_steps_output(c->options);
    fprintf(to, "\nAfter a switch, this differs from the source:\n");
    for (int32_t first = 0, end = 0; first < all.count; first = end) {
        while (end < all.count && strcmp(all.items[end].text, all.items[first].text) == 0) {
            end++;
        }
        bool is_everywhere = end - first > 1 && end - first == c->status.topics.count &&
                             strcmp(all.items[first].topic, c->status.topics.items->name) == 0;
        fprintf(to, "  %s", is_everywhere ? "all topics" : "");
        for (int32_t i = first; i < end && !is_everywhere; i++) {
            fprintf(to, "%s%s", i > first ? ", " : "", TEXT_SAFE(all.items[i].topic));
        }
        fprintf(to, ": %s\n", TEXT_SAFE(all.items[first].text));
    }
    fprintf(to, "  the cluster: users, ACLs, quotas and the settings of groups are neither copied "
                "nor compared\n\n");
}

const char *mirror_command_find_unmatched(const struct mirror_command *c)
{
    FOR_EACH(pattern, c->options->words, c->options->word_count) {
        if (!ARRAY_ANY(topic, c->status.topics.items, c->status.topics.count,
                       fnmatch(*pattern, topic->name, 0) == 0)) {
            return *pattern;
        }
    }
    return NULL;
}
