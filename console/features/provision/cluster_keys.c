#include "console/features/provision/cluster_keys.h"

#include "common/base/node_files.h"
#include "common/credentials/certificates.h"
#include "common/net/tls_extract.h"
#include "common/secrets/protected_path.h"

static bool enters_stage(const struct preparation *p, enum rotation_stage stage,
                         enum rotation_kind kind)
{
    return credentials_enter(&p->dir->before.credentials, &p->dir->after.credentials, stage, kind);
}

static const char *name_key_file(const struct cluster_dir *dir)
{
    return dir->after.has_own_ca ? CA_KEY_FILE : PEER_CA_KEY_FILE;
}

static enum err require_key(const struct preparation *p, const char *key, const char *name)
{
    err_set(p->text,
            "%s/%s does not exist: put it back, to issue or revoke certificates, or replace it "
            "with --rotate ca",
            p->dir->path, name);
    return key != NULL ? ERR_NONE : ERR_NOT_FOUND;
}

/* `node` is NULL for a file at the top of the directory. */
static enum err read_own(const struct preparation *p, const struct layout_node *node,
                         const char *name, const char **out)
{
    const char *parent =
        node != NULL ? cluster_files_path(p->dir, p->dir->path, node->host) : p->dir->path;
    return cluster_files_read(p, cluster_files_path(p->dir, parent, name), out);
}

static enum err read_truststore(const struct preparation *p, const char *parent, const char *name,
                                const char **out)
{
    const char *path = cluster_files_path(p->dir, parent, name);
    RETURN_IF_ERROR(cluster_files_read(p, path, out));
    err_set(p->text, "%s does not exist: it must hold the certificate of the nodes' CA", path);
    return *out != NULL ? tls_extract_certificates(path, out, &p->dir->arena, p->text)
                        : ERR_INVALID;
}

static enum err read_authorities(struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    const char *given = p->request->certificates;
    bool is_new = dir->before.cluster_id == NULL;
    dir->truststore = p->peer_truststore = "";
    RETURN_IF_ERROR(read_own(p, NULL, NODE_FILE_TRUSTSTORE, &p->old_truststore));
    if (given != NULL) {
        RETURN_IF_ERROR(protected_path_check(given, given, p->text));
    }
    if (given != NULL || !is_new) {
        RETURN_IF_ERROR(read_truststore(p, given != NULL ? given : dir->path, NODE_FILE_TRUSTSTORE,
                                        &dir->truststore));
    }
    if (dir->before.credentials.crl_number > 0) {
        RETURN_IF_ERROR(
            read_truststore(p, dir->path, NODE_FILE_PEER_TRUSTSTORE, &p->peer_truststore));
        p->old_peer_truststore = p->peer_truststore;
    } else if (!is_new) {
        p->old_peer_truststore = p->old_truststore;
        p->peer_truststore = dir->truststore;
    }
    RETURN_IF_ERROR(read_own(p, NULL, NEXT_CA_KEY_FILE, &p->next_ca_key));
    return read_own(p, NULL, name_key_file(dir), &p->ca_key);
}

static enum err add_authority(struct preparation *p, const char *key_file, const char **key)
{
    struct cluster_dir *dir = p->dir;
    struct certificate_authority ca;
    const char *name =
        arena_printf(&dir->arena, "%s %d", dir->after.cluster_id, dir->after.credentials.version);
    RETURN_IF_ERROR(certificates_create_authority(name, &dir->arena, &ca, p->text));
    p->peer_truststore = arena_printf(&dir->arena, "%s%s", p->peer_truststore, ca.certificate);
    if (dir->after.has_own_ca) {
        dir->truststore = arena_printf(&dir->arena, "%s%s", dir->truststore, ca.certificate);
    }
    *key = ca.key;
    cluster_files_add(dir, NULL, key_file, ca.key);
    return ERR_NONE;
}

/* The old CA is also revoked, which closes the open connections of all that it has ever signed. */
static void drop_old_authority(struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    struct bundled_certificate ca;
    for (const char *rest = p->peer_truststore;
         certificates_next(&rest, p->ca_key, &dir->arena, &ca);) {
        if (ca.has_key) {
            p->peer_truststore = ca.pem;
        } else if (ca.is_generated) {
            const char *at = strstr(dir->truststore, ca.pem);
            if (at != NULL) {
                dir->truststore = arena_printf(&dir->arena, "%.*s%s", (int)(at - dir->truststore),
                                               dir->truststore, at + strlen(ca.pem));
            }
            credentials_record(&dir->after.credentials, NO_NODE,
                               certificates_identify(ca.pem, &dir->arena), &dir->arena)
                ->state = CERTIFICATE_REVOKED;
        }
    }
}

static enum err change_authority(struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    if (dir->before.cluster_id == NULL) {
        return add_authority(p, name_key_file(dir), &p->ca_key);
    }
    if (enters_stage(p, ROTATION_ACCEPT_BOTH, ROTATE_CA)) {
        return add_authority(p, NEXT_CA_KEY_FILE, &p->next_ca_key);
    }
    if (enters_stage(p, ROTATION_USE_NEW, ROTATE_CA)) {
        RETURN_IF_ERROR(require_key(p, p->next_ca_key, NEXT_CA_KEY_FILE));
        p->ca_key = p->next_ca_key;
        p->next_ca_key = NULL;
        cluster_files_add(dir, NULL, name_key_file(dir), p->ca_key);
        cluster_files_add(dir, NULL, NEXT_CA_KEY_FILE, NULL);
    } else if (enters_stage(p, ROTATION_DROP_OLD, ROTATE_CA)) {
        RETURN_IF_ERROR(require_key(p, p->ca_key, name_key_file(dir)));
        drop_old_authority(p);
    }
    return ERR_NONE;
}

/* Reads HOST.pem, or else HOST.key and HOST.crt. Sets *out to NULL if there are none. */
static enum err read_given_keystore(const struct preparation *p, const char *host, const char **out)
{
    static const char *const suffixes[] = {"pem", "key", "crt"};
    const char *parts[ARRAY_LENGTH(suffixes)] = {NULL};
    struct arena *arena = &p->dir->arena;
    for (size_t i = 0; p->request->certificates != NULL && i < ARRAY_LENGTH(suffixes); i++) {
        RETURN_IF_ERROR(cluster_files_read(
            p, arena_printf(arena, "%s/%s.%s", p->request->certificates, host, suffixes[i]),
            &parts[i]));
    }
    const char *chain = parts[2] != NULL ? parts[2] : parts[0];
    *out = parts[1] != NULL ? arena_printf(arena, "%s\n%s", parts[1], chain != NULL ? chain : "")
                            : chain;
    return ERR_NONE;
}

/* One of a node's keystores. */
struct keystore {
    const struct layout_node *node;
    const char *name;
    bool is_given;       /* It is from the operator's CA. */
    const char *current; /* NULL if the directory has none */
    const char *next;    /* NULL if the node keeps the current one */
};

static bool has_new_external_host(const struct cluster_dir *dir, const struct layout_node *node)
{
    const struct layout_node *old = cluster_layout_find(&dir->before, node->host);
    return node->external_host != NULL &&
           (old == NULL || !str_equal(old->external_host, node->external_host));
}

static enum err choose_keystore(const struct preparation *p, struct keystore *k)
{
    struct cluster_dir *dir = p->dir;
    const struct layout_node *node = k->node;
    if (k->is_given) {
        RETURN_IF_ERROR(read_given_keystore(p, node->host, &k->next));
        err_set(p->text,
                "%s has no certificate: put its key and certificate chain into %s.pem, in "
                "the directory of --certificates",
                node->host, node->host);
        bool needs_one = k->current == NULL || (node->is_named && p->request->certificates != NULL);
        return k->next == NULL && needs_one ? ERR_INVALID : ERR_NONE;
    }
    bool names_any = ARRAY_ANY(other, dir->after.nodes, dir->after.node_count, other->is_named);
    if (k->current != NULL && !node->is_new && !has_new_external_host(dir, node) &&
        !(p->request->renews && (node->is_named || !names_any)) &&
        !enters_stage(p, ROTATION_USE_NEW, ROTATE_NODES)) {
        return ERR_NONE;
    }
    /* Nodes with expired certificates cannot report stage 1, so --renew must work in that stage
     * even if the key of the old CA is lost. */
    const char *key = p->ca_key == NULL && p->request->renews ? p->next_ca_key : p->ca_key;
    RETURN_IF_ERROR(require_key(p, key, name_key_file(dir)));
    return certificates_issue(&(struct certificate_authority){p->peer_truststore, key},
                              arena_printf(&dir->arena, "node %d", node->id), node->host,
                              node->external_host, &dir->arena, &k->next, p->text);
}

static enum err check_keystore(const struct preparation *p, struct keystore *k)
{
    struct cluster_dir *dir = p->dir;
    const char *host = k->node->host;
    struct checked_certificates checked;
    const char *keystore = k->next != NULL ? k->next : k->current;
    if (k->is_given && k->node->external_host != NULL &&
        (k->next != NULL || has_new_external_host(dir, k->node))) {
        RETURN_IF_ERROR(certificates_check(keystore, dir->truststore, k->node->external_host,
                                           &dir->arena, &checked, p->text));
    }
    enum err e = certificates_check(keystore, k->is_given ? dir->truststore : p->peer_truststore,
                                    host, &dir->arena, &checked, p->text);
    if (k->next == NULL) { /* A certificate that stays does not stop the change of another node. */
        if (e == ERR_NONE) {
            err_set(p->text, "its certificate expires in %d days", checked.days_left);
        }
        if (e != ERR_NONE || checked.expires_soon) {
            bytes_printf(&dir->warnings, "%s: %s; use %s\n", host, p->text->text,
                         k->is_given ? "--certificates" : "--renew");
        }
        return ERR_NONE;
    }
    if (e != ERR_NONE) {
        err_wrap(p->text, "%s", host);
        return ERR_INVALID;
    }
    k->next = checked.keystore;
    if (k->is_given && p->old_truststore != NULL &&
        certificates_check(k->next, p->old_truststore, host, &dir->arena, &checked, NULL) !=
            ERR_NONE) {
        bytes_printf(&dir->warnings,
                     "%s: clients with the previous ca.pem will refuse its "
                     "new certificate; first give them a ca.pem with both CAs\n",
                     host);
    }
    return ERR_NONE;
}

static enum err record_use(struct cluster_dir *dir, const struct keystore *k, const char *id,
                           struct err_text *text)
{
    struct credentials *c = &dir->after.credentials;
    const char *remedy = k->is_given ? "give a new one with --certificates" : "use --renew";
    const struct certificate_record *former =
        ARRAY_FIND(record, c->records, c->record_count,
                   record->state >= CERTIFICATE_WITHDRAWN && strcmp(record->id, id) == 0);
    if (former != NULL && (former->state == CERTIFICATE_REVOKED || !k->is_given)) {
        return ERR_FAIL(text, ERR_INVALID, "%s: its certificate is revoked; %s", k->node->host,
                        remedy);
    }
    if (former != NULL) {
        bytes_printf(&dir->warnings,
                     "%s: its certificate for clients was also in the former files of node %d, and "
                     "is not revoked until you %s\n",
                     k->node->host, former->node_id, remedy);
    }
    struct certificate_record *record = credentials_record(c, k->node->id, id, &dir->arena);
    record->is_in_use = true;
    if (k->is_given && record->state == CERTIFICATE_SUPERSEDED) {
        record->state = CERTIFICATE_VALID; /* A rotation cannot replace it. */
    }
    return ERR_NONE;
}

static enum err prepare_keystore(struct preparation *p, struct keystore k)
{
    RETURN_IF_ERROR(read_own(p, k.node, k.name, &k.current));
    RETURN_IF_ERROR(choose_keystore(p, &k));
    RETURN_IF_ERROR(check_keystore(p, &k));
    const char *contents = k.next != NULL ? k.next : k.current;
    const char *id = certificates_identify(contents, &p->dir->arena);
    cluster_files_add(p->dir, k.node, k.name, contents);
    p->has_replaced_keystore |= k.current != NULL && strcmp(contents, k.current) != 0;
    return id != NULL ? record_use(p->dir, &k, id, p->text) : ERR_NONE;
}

/* Adds a file for the directory and for every node. */
static void add_everywhere(struct cluster_dir *dir, const char *name, const char *contents)
{
    cluster_files_add(dir, NULL, name, contents);
    FOR_EACH(node, dir->after.nodes, dir->after.node_count) {
        cluster_files_add(dir, node, name, contents);
    }
}

/* The nodes report the number of their list, but not their certificates. Without a new number,
 * --renew would succeed even if the command of --exec had set up no host. */
static void number_new_certificates(const struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    bool has_new_truststore = p->old_truststore != NULL && p->request->certificates != NULL &&
                              strcmp(p->old_truststore, dir->truststore) != 0;
    if (p->request->rolls_out && (p->has_replaced_keystore || has_new_truststore) &&
        (p->ca_key != NULL || p->next_ca_key != NULL)) {
        dir->after.credentials.crl_number =
            MAX(dir->after.credentials.crl_number, dir->before.credentials.crl_number + 1);
    }
}

static struct revocation_list list_revoked(struct cluster_dir *dir, const char *summary)
{
    const struct credentials *credentials = &dir->after.credentials;
    struct revocation_list list = {.number = credentials->crl_number, .summary = summary};
    FOR_EACH(record, credentials->records, credentials->record_count) {
        if (record->state == CERTIFICATE_REVOKED) {
            *ARENA_PUSH(&dir->arena, list.ids, list.id_count) = record->id;
        }
    }
    return list;
}

static enum err prepare_crl(const struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    const char *crl = NULL;
    credentials_revoke(&dir->after.credentials);
    number_new_certificates(p);
    RETURN_IF_ERROR(read_own(p, NULL, NODE_FILE_CRL, &crl));
    struct credentials_summary summary = cluster_layout_summarize(&dir->after, &dir->arena);
    const char *summary_text = credentials_summary_format(&summary, &dir->arena);
    struct revocation_list current;
    /* The newest CA signs, so that a rotation can replace a CA whose key is lost. */
    struct certificate_authority ca = {p->peer_truststore,
                                       p->next_ca_key != NULL ? p->next_ca_key : p->ca_key};
    /* A new host changes only the summary, so the other nodes' lists do not become outdated. */
    if (!certificates_read_crl(crl, &dir->arena, &current) ||
        dir->after.credentials.crl_number != dir->before.credentials.crl_number ||
        (ca.key != NULL && !str_equal(current.summary, summary_text))) {
        RETURN_IF_ERROR(require_key(p, ca.key, name_key_file(dir)));
        struct revocation_list revoked = list_revoked(dir, summary_text);
        RETURN_IF_ERROR(certificates_write_crl(&ca, &revoked, &dir->arena, &crl, p->text));
    }
    add_everywhere(dir, NODE_FILE_CRL, crl);
    return ERR_NONE;
}

enum err cluster_keys_prepare(struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    struct cluster_layout *after = &dir->after;
    RETURN_IF_ERROR(read_authorities(p));
    RETURN_IF_ERROR(change_authority(p));
    FOR_EACH(old, dir->before.nodes, dir->before.node_count) {
        if (!ARRAY_ANY(node, after->nodes, after->node_count,
                       node->id == old->id && !node->is_new)) {
            credentials_withdraw(&after->credentials, old->id);
        }
    }
    FOR_EACH(node, after->nodes, after->node_count) {
        RETURN_IF_ERROR(prepare_keystore(p, (struct keystore){.node = node,
                                                              .name = NODE_FILE_KEYSTORE,
                                                              .is_given = !after->has_own_ca}));
        if (cluster_layout_has_peer_keystores(after)) {
            RETURN_IF_ERROR(prepare_keystore(
                p, (struct keystore){.node = node, .name = NODE_FILE_PEER_KEYSTORE}));
        }
    }
    add_everywhere(dir, NODE_FILE_TRUSTSTORE, dir->truststore);
    if (after->credentials.crl_number == 0) {
        return ERR_NONE;
    }
    add_everywhere(dir, NODE_FILE_PEER_TRUSTSTORE, p->peer_truststore);
    return prepare_crl(p);
}
