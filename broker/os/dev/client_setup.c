#include "broker/os/dev/client_setup.h"

#include "common/base/node_files.h"
#include "common/credentials/certificates.h"
#include "common/credentials/client_files.h"

#define CLIENT_NAME     "client"
#define CLIENT_KEYSTORE CLIENT_NAME ".pem"

static void add_file(struct dev_plan *plan, struct dev_files *files, const char *name,
                     const char *contents)
{
    *ARENA_PUSH(&plan->arena, files->items, files->count) = (struct dev_file){name, contents};
}

/* Each run has a new CA. The nodes' certificate names 127.0.0.1 and localhost, so clients can
 * verify the host name. In Java, the CA's file is the ssl.truststore.location, with
 * ssl.truststore.type=PEM. */
static enum err add_certificates(struct dev_plan *plan, struct dev_files *files,
                                 struct client_login *login, struct err_text *text)
{
    struct arena *arena = &plan->arena;
    struct certificate_authority ca;
    const char *node = NULL;
    const char *client = NULL;
    RETURN_IF_ERROR(certificates_create_authority(UUID_TEXT(&plan->cluster_id), arena, &ca, text));
    RETURN_IF_ERROR(
        certificates_issue(&ca, "localhost", DEV_HOST, "localhost", arena, &node, text));
    RETURN_IF_ERROR(certificates_issue(&ca, CLIENT_NAME, CLIENT_NAME, NULL, arena, &client, text));
    add_file(plan, files, NODE_FILE_TRUSTSTORE, ca.certificate);
    add_file(plan, files, NODE_FILE_KEYSTORE, node);
    add_file(plan, files, CLIENT_KEYSTORE, client);
    login->ca_pem = ca.certificate;
    login->ca_path = dev_plan_path(plan, NODE_FILE_TRUSTSTORE);
    login->keystore_path = dev_plan_path(plan, CLIENT_KEYSTORE);
    return ERR_NONE;
}

static void add_client_files(struct dev_plan *plan, struct dev_files *files, const char *name,
                             const struct client_login *login)
{
    struct arena *arena = &plan->arena;
    add_file(plan, files, arena_printf(arena, "%s.properties", name),
             client_files_format_java(login, arena));
    add_file(plan, files, arena_printf(arena, "%s.kcat", name),
             client_files_format_librdkafka(login, arena));
}

enum err dev_client_setup_make_files(struct dev_plan *plan, struct dev_files *out,
                                     struct err_text *text)
{
    struct client_login login = {.bootstrap = dev_plan_addresses(plan, plan->secure_ports),
                                 .protocol = plan->secure_protocol,
                                 .mechanism = plan->client_mechanism};
    *out = (struct dev_files){0};
    if (plan->has_tls) {
        RETURN_IF_ERROR(add_certificates(plan, out, &login, text));
    }
    if (plan->user_count == 0) {
        add_client_files(plan, out, CLIENT_NAME, &login);
    }
    FOR_EACH(user, plan->users, plan->user_count) {
        login.user = user->name;
        login.password = user->password;
        add_client_files(plan, out, user->name, &login);
    }
    return ERR_NONE;
}

void dev_client_setup_describe(struct dev_plan *plan, struct bytes *lines)
{
    bytes_printf(lines, "secure.bootstrap.servers=%s\nsecurity.protocol=%s\n",
                 dev_plan_addresses(plan, plan->secure_ports), plan->secure_protocol);
    if (plan->user_count > 0) {
        bytes_printf(lines, "sasl.mechanism=%s\n", sasl_mechanism_name(plan->client_mechanism));
    }
    if (plan->has_tls) {
        bytes_printf(lines, "ssl.ca.location=%s\nclient.pem=%s\n",
                     dev_plan_path(plan, NODE_FILE_TRUSTSTORE),
                     dev_plan_path(plan, CLIENT_KEYSTORE));
    }
    const char *stem =
        dev_plan_path(plan, plan->user_count > 0 ? plan->users[0].name : CLIENT_NAME);
    bytes_printf(lines, "java.config=%s.properties\nkcat.config=%s.kcat\n", stem, stem);
}
