/* Happy path: poll until the configs, ACLs and quotas have arrived, check that ACLs hide no topic,
 * and print the manifest.
 *
 * Failure modes: without metadata, nothing is printed. Anything else that is missing is listed in
 * the manifest and on standard error, and the exit status is 3. */
#include "common/acl/acl.h"
#include "common/wire/kafka_error.h"
#include "console/base/json_strings.h"
#include "console/client/admin/topics.h"
#include "console/core/app/action_runner.h"
#include "console/core/poller/poller.h"
#include "console/core/poller/session.h"
#include "console/core/snapshot/security.h"
#include "console/features/manifest/commands.h"
#include "console/features/manifest/export.h"
#include "console/features/manifest/manifest.h"

enum { TIMEOUT_PER_TOPIC_MS = 10, GAPS_SHOWN = 10 };

#define MAY_HIDE_TOPICS "ACLs may hide topics from this user; it needs Describe on all of them"

struct exporter {
    struct session session;
    int64_t timeout_ms;
    unsigned sections; /* See export_parse_sections(). */
    bool has_metadata;
    const char *gap; /* Why topics may be missing, or NULL. */
};

static bool exports(const struct exporter *x, int section)
{
    return (x->sections >> section & 1) != 0;
}

static void on_snapshot(void *ctx, const struct model *m)
{
    struct exporter *x = ctx;
    if (!x->has_metadata && m->parts[MODEL_CLUSTER].state == MODEL_READ) {
        x->has_metadata = true;
        session_set_deadline(&x->session,
                             x->timeout_ms + (int64_t)m->topic_count * TIMEOUT_PER_TOPIC_MS);
    }
}

static bool is_final(const struct model_part *part)
{
    return part->state == MODEL_READ || part->state == MODEL_UNAUTHORIZED || part->is_unsupported;
}

static void on_poll_end(void *ctx, const char *why)
{
    struct exporter *x = ctx;
    const struct model *m = x->session.model;
    bool is_done = x->has_metadata && is_final(&m->parts[MODEL_ACLS]) &&
                   (!exports(x, SECURITY_QUOTA) || is_final(&m->parts[MODEL_QUOTAS])) &&
                   (!exports(x, MANIFEST_DEFAULTS) || m->settings_count > 0 ||
                    m->parts[MODEL_SETTINGS].error != NULL) &&
                   is_final(&m->parts[MODEL_POLICIES]);
    for (int i = 0; is_done && exports(x, MANIFEST_TOPICS) && i < m->topic_count; i++) {
        is_done = m->topics[i].overrides != NULL || m->topics[i].min_insync == MODEL_DENIED ||
                  m->parts[MODEL_CONFIGS].is_unsupported;
    }
    if (is_done || (why[0] != '\0' && poll_auth_failed(x->session.poll))) {
        session_stop(&x->session);
    }
}

/* A listing omits hidden topics silently, but a request for a hidden name fails whether or not the
 * topic exists. This asks for one name under each ACL's pattern, and for one under none. */
static void probe_hidden_topics(struct exporter *x, const struct model *m, const char *prefix)
{
    static const char suffix[] = "0-barnabas-probe";
    LOCAL_ARENA(arena);
    struct security_list acls = m->security.entries[SECURITY_ACL];
    const char **names = arena_array(&arena, (size_t)acls.count + 1, sizeof *names);
    int count = 0;
    names[count++] = arena_printf(&arena, "%s%s", prefix, suffix);
    for (int i = 0; i < acls.count; i++) {
        const struct acl *acl = &acls.items[i].acl;
        if (acl->resource_type == ACL_TOPIC && starts_with(acl->resource_name, prefix)) {
            names[count++] = arena_printf(&arena, "%.249s%s", acl->resource_name,
                                          acl->pattern_type == ACL_PREFIXED ? suffix : "");
        }
    }
    auto probed = admin_describe_topics(
        (struct admin){x->session.client, &arena, .timeout_ms = x->timeout_ms}, names, count,
        (struct admin_topic_query){});
    bool is_denied = ARRAY_ANY(t, probed->topics.items, probed->topics.count,
                               t->code == KAFKA_TOPIC_AUTHORIZATION_FAILED);
    x->gap = probed->result.error != ERR_NONE ? "could not check whether ACLs hide topics"
             : is_denied                      ? MAY_HIDE_TOPICS
                                              : NULL;
}

/* Such ACLs are exported, but only the source knows the members of a role. */
static void note_foreign_principals(const struct model *m)
{
    struct security_list acls = m->security.entries[SECURITY_ACL];
    const struct security_entry *foreign = ARRAY_FIND(
        e, acls.items, acls.count,
        !starts_with(e->principal, SECURITY_USER_PREFIX) && !starts_with(e->principal, "Group:"));
    if (foreign != NULL) {
        PRINT_ERROR("note: some ACLs are for principals that are neither users nor groups, such as "
                    "%s; on Barnabas they match nobody, so replace each with its users",
                    TEXT_SAFE(foreign->principal));
    }
}

static int print_manifest(struct exporter *x, const struct options *o)
{
    const char *prefix = text_or(export_options_of(o)->prefix, "");
    const struct model *m = model_ref(x->session.model);
    if (!exports(x, MANIFEST_TOPICS)) {
        x->gap = NULL;
    } else if (m->parts[MODEL_ACLS].state != MODEL_READ && !m->parts[MODEL_ACLS].is_unsupported) {
        x->gap = MAY_HIDE_TOPICS;
    } else if (!m->security.no_authorizer) {
        probe_hidden_topics(x, m, prefix);
    }
    json_auto_t *manifest = export_manifest(m, x->sections, prefix, x->gap);
    /* This is not a gap, because every export from Apache Kafka would then be incomplete. */
    if (exports(x, SECURITY_POLICY) && m->parts[MODEL_POLICIES].is_unsupported) {
        PRINT_ERROR("note: the export has no tenant policies: %s", m->parts[MODEL_POLICIES].error);
    }
    if (exports(x, SECURITY_ACL)) {
        note_foreign_principals(m);
    }
    model_unref(m);
    if (o->format == FORMAT_JSON) {
        json_text_print(manifest, stdout);
    }
    bool written = (o->format == FORMAT_JSON || export_print_yaml(manifest, stdout)) &&
                   fflush(stdout) == 0 && !ferror(stdout);
    if (!written) {
        PRINT_ERROR("cannot write the export: %s", strerror(errno));
    }
    const json_t *gaps = json_object_get(manifest, "incomplete");
    size_t gap_count = json_array_size(gaps);
    for (size_t i = 0; i < gap_count && i < GAPS_SHOWN; i++) {
        PRINT_ERROR("the export is incomplete (%zu of %zu): %s", i + 1, gap_count,
                    TEXT_SAFE(json_string_value(json_array_get(gaps, i))));
    }
    return written && gap_count == 0 ? RUN_ACTION_DONE : RUN_ACTION_UNKNOWN;
}

int cluster_export_run(const struct options *o)
{
    static const struct session_events events = {on_snapshot, on_poll_end, NULL, NULL};
    struct exporter x = {.timeout_ms = o->timeout_ms};
    struct session *s = &x.session;
    struct err_text why;
    if (!export_parse_sections(export_options_of(o)->sections, &x.sections, &why)) {
        PRINT_ERROR("%s", TEXT_SAFE(why.text));
        return RUN_ACTION_USAGE;
    }
    struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS |
                                        1u << MODEL_ACLS | 1u << MODEL_QUOTAS |
                                        1u << MODEL_POLICIES | 1u << MODEL_SETTINGS,
                               .broker_settings = exports(&x, MANIFEST_DEFAULTS),
                               .topic_settings = exports(&x, MANIFEST_TOPICS),
                               .standard_apis = true};
    int status = RUN_ACTION_USAGE;
    session_open(s, &events, &x);
    if (session_start_poller(s, &o->target, options_stage_ms(o), o->timeout_ms + ADMIN_TIMEOUT_MS,
                             &why) == ERR_NONE &&
        session_connect(s, &o->target, &why) == ERR_NONE) {
        session_set_deadline(s, o->timeout_ms);
        poll_set_scope(s->poll, &scope);
        session_run(s);
        poll_set_paused(s->poll, true);
        err_set(&why, "%s",
                s->poll_error[0] != '\0' ? s->poll_error : "no broker sent metadata in time");
        status = x.has_metadata ? print_manifest(&x, o) : RUN_ACTION_UNKNOWN;
    }
    if (!x.has_metadata) {
        PRINT_ERROR("nothing was exported: %s", TEXT_SAFE(why.text));
    }
    session_close(s);
    return status;
}
