/* Broker settings: the object store of tiered storage. Sorted by name.
 *
 * Kafka passes these settings to a plug-in. Those without OURS are the settings of Aiven's. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

#define CACHE_DOC(cache) "Tunes the plug-in's cache of " cache "."

const struct setting_def table_object_store[] = {
    NUMBER("rsm.config.chunk.size", INT, "4194304", 1, INT32_MAX / 2, "bytes", IMPLEMENTED,
           UNLISTED,
           "The size of the chunks in which new remote segments are encrypted, and in which Apache "
           "Kafka with the plug-in reads them."),
    TEXT("rsm.config.compression.enabled", BOOL, "false", IGNORED, UNLISTED,
         "Controls whether the plug-in compresses segments. Barnabas reads such segments, but "
         "uploads batches with the compression that they have."),
    TEXT("rsm.config.compression.heuristic.enabled", BOOL, "false", IGNORED, UNLISTED,
         "Controls whether the plug-in compresses only segments with uncompressed batches."),
    TEXT("rsm.config.custom.metadata.fields.include", LIST, "", IGNORED, UNLISTED,
         "The details of its objects that the plug-in adds to the metadata of a remote segment."),
    TEXT("rsm.config.encryption.enabled", BOOL, "false", IMPLEMENTED, UNLISTED,
         "Controls whether the broker encrypts segments and indexes before it uploads them."),
    TEXT("rsm.config.encryption.key.pair.id", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The id of the RSA key pair that protects new remote segments."),
    TEXT("rsm.config.encryption.key.pairs", LIST, "", IMPLEMENTED, UNLISTED,
         "The ids of all RSA key pairs. Keep a pair for as long as a remote segment uses it."),
    TEXT("rsm.config.encryption.key.pairs.*.private.key.file", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The PEM file with the private key of a key pair. Replace * with the pair's id."),
    TEXT("rsm.config.encryption.key.pairs.*.public.key.file", STRING, NULL, IGNORED, UNLISTED,
         "The PEM file with the public key of a key pair. Barnabas derives it from the private "
         "key."),
    TEXT("rsm.config.fetch.chunk.cache.*", STRING, NULL, IGNORED, UNLISTED, CACHE_DOC("chunks")),
    TEXT("rsm.config.fetch.indexes.cache.*", STRING, NULL, IGNORED, UNLISTED, CACHE_DOC("indexes")),
    TEXT("rsm.config.fetch.manifest.cache.*", STRING, NULL, IGNORED, UNLISTED,
         CACHE_DOC("manifests")),
    TEXT("rsm.config.key.prefix", STRING, "", IMPLEMENTED, UNLISTED,
         "The text before every object key, such as 'cluster-1/'. No separator is added. It must "
         "be the same on all brokers, and must not change while remote segments exist."),
    TEXT("rsm.config.key.prefix.mask", BOOL, "false",
         UNSUPPORTED("error messages name the whole key of an object"), UNLISTED,
         "Controls whether the key prefix is hidden in log messages."),
    TEXT("rsm.config.metrics.*", STRING, NULL, IGNORED, UNLISTED,
         "Tunes the plug-in's JMX metrics."),
    TEXT("rsm.config.segment.format", STRING, "kafka",
         UNSUPPORTED("segments in Iceberg tables cannot be read or written"), UNLISTED,
         "The format in which segments are stored."),
    TEXT("rsm.config.storage.aws.access.key.id", PASSWORD, NULL, IMPLEMENTED, UNLISTED,
         "The access key id for S3. Without it, the broker looks for credentials in the AWS_* "
         "environment variables, a web identity token, the profile file, the container's "
         "credential service and the instance metadata, in that order."),
    TEXT("rsm.config.storage.aws.certificate.check.enabled", BOOL, "true", IMPLEMENTED, UNLISTED,
         "Controls whether the certificate and host name of the S3 endpoint are verified."),
    TEXT("rsm.config.storage.aws.checksum.check.enabled", BOOL, "false", IGNORED, UNLISTED,
         "Controls whether the plug-in verifies transfers. Barnabas always sends a checksum with "
         "each upload, and checks the CRC of each batch that it reads."),
    TEXT("rsm.config.storage.aws.credentials.file", STRING, NULL, IMPLEMENTED, UNLISTED,
         "A properties file with aws.access.key.id, aws.secret.access.key and optionally "
         "aws.session.token. The broker notices within a minute when it changes."),
    TEXT("rsm.config.storage.aws.credentials.provider.class", CLASS, NULL, IMPLEMENTED, UNLISTED,
         "Restricts the search for credentials to one source. The value is the name of a class in "
         "software.amazon.awssdk.auth.credentials: EnvironmentVariableCredentialsProvider, "
         "WebIdentityTokenFileCredentialsProvider, ProfileCredentialsProvider, "
         "ContainerCredentialsProvider, InstanceProfileCredentialsProvider or "
         "DefaultCredentialsProvider."),
    TEXT("rsm.config.storage.aws.secret.access.key", PASSWORD, NULL, IMPLEMENTED, UNLISTED,
         "The secret access key for S3."),
    TEXT("rsm.config.storage.aws.session.token", PASSWORD, NULL, IMPLEMENTED, UNLISTED,
         "The session token that belongs to a temporary access key."),
    TEXT("rsm.config.storage.azure.account.key", PASSWORD, NULL, IMPLEMENTED, UNLISTED,
         "A shared key of the Azure storage account. Without a key or a SAS token, the broker uses "
         "AZURE_CLIENT_SECRET, a workload identity or the host's managed identity, in that order."),
    TEXT("rsm.config.storage.azure.account.name", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The name of the Azure storage account."),
    TEXT("rsm.config.storage.azure.connection.string", PASSWORD, NULL, IMPLEMENTED, UNLISTED,
         "An Azure connection string, in place of the account name, the key, the SAS token and the "
         "endpoint."),
    TEXT("rsm.config.storage.azure.container.name", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The Azure container for remote segments. It must exist."),
    TEXT("rsm.config.storage.azure.endpoint.url", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The URL of the account's Blob service. The default is "
         "https://ACCOUNT.blob.core.windows.net."),
    TEXT("rsm.config.storage.azure.sas.token", PASSWORD, NULL, IMPLEMENTED, UNLISTED,
         "A shared access signature with the permissions to read, write, delete and list in the "
         "container. An account key takes precedence."),
    NUMBER("rsm.config.storage.azure.upload.block.size", INT, "8388608", 100 << 10, INT32_MAX,
           "bytes", IMPLEMENTED, UNLISTED,
           "The size of the blocks of an upload to Azure. Each running upload holds one block in "
           "memory. The plug-in's default is 26214400."),
    TEXT("rsm.config.storage.backend.class", CLASS, NULL, IMPLEMENTED, UNLISTED,
         "The kind of object store: io.aiven.kafka.tieredstorage.storage.s3.S3Storage, "
         "io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage or "
         "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage. By default it depends "
         "on whether a bucket, a container or a directory is set."),
    TEXT("rsm.config.storage.overwrite.enabled", BOOL, "false", IGNORED, UNLISTED,
         "Controls whether the plug-in may replace a file. Every copy of a segment has a new key."),
    TEXT("rsm.config.storage.proxy.*", PASSWORD, NULL,
         UNSUPPORTED("set the environment variable all_proxy=socks5h://HOST:PORT instead"),
         UNLISTED, "The SOCKS5 proxy through which the plug-in reaches Azure."),
    TEXT("rsm.config.storage.root", STRING, NULL, IMPLEMENTED, UNLISTED,
         "An existing directory that serves as the object store. All brokers must see the same "
         "files there, as on NFS, and must run as the same user. Choose a directory below "
         "the mount point, so that a missing mount is an error."),
    NUMBER("rsm.config.storage.s3.api.call.attempt.timeout", LONG, NULL, 1, INT64_MAX, "ms",
           IMPLEMENTED, UNLISTED,
           "The time limit for each attempt at an S3 request. An attempt also ends if it transfers "
           "nothing for 30 seconds."),
    NUMBER("rsm.config.storage.s3.api.call.timeout", LONG, NULL, 1, INT64_MAX, "ms", IMPLEMENTED,
           UNLISTED, "The time limit for an S3 request, including its retries."),
    TEXT("rsm.config.storage.s3.bucket.name", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The S3 bucket for remote segments. It must exist."),
    TEXT("rsm.config.storage.s3.ca.file", STRING, NULL, IMPLEMENTED, OURS | UNLISTED,
         "A file with the certificates that are trusted for the S3 endpoint, in place of "
         "javax.net.ssl.trustStore or the system's."),
    TEXT("rsm.config.storage.s3.endpoint.url", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The URL of an S3-compatible server, such as https://minio.example.com:9000. The default "
         "is Amazon S3."),
    TEXT("rsm.config.storage.s3.legacy.md5.plugin.enabled", BOOL, "false", IGNORED, UNLISTED,
         "Controls whether the plug-in sends Content-MD5 headers. Barnabas always does."),
    NUMBER("rsm.config.storage.s3.multipart.upload.part.size", INT, "8388608", 5 << 20, INT32_MAX,
           "bytes", IMPLEMENTED, UNLISTED,
           "The size of the parts of an upload. Each running upload holds one part in memory. The "
           "plug-in's default is 26214400."),
    TEXT("rsm.config.storage.s3.path.style.access.enabled", BOOL, NULL, IMPLEMENTED, UNLISTED,
         "Controls whether the bucket is named in the path of a URL instead of its host name. By "
         "default that is so if the endpoint is an IP address or a name without a dot, or if the "
         "bucket's name cannot be part of a host name."),
    TEXT("rsm.config.storage.s3.region", STRING, NULL, IMPLEMENTED, UNLISTED,
         "The region of the bucket. With rsm.config.storage.s3.endpoint.url, the default is "
         "us-east-1."),
    CHOICE("rsm.config.storage.s3.server.side.encryption", STRING, NULL,
           "AES256|aws:kms|aws:kms:dsse", IMPLEMENTED, OURS | UNLISTED,
           "The server-side encryption that each upload requests. By default, the bucket decides."),
    TEXT("rsm.config.storage.s3.server.side.encryption.kms.key.id", STRING, NULL, IMPLEMENTED,
         OURS | UNLISTED, "The id or ARN of the KMS key for server-side encryption."),
    CHOICE("rsm.config.storage.s3.storage.class", STRING, NULL,
           "STANDARD|REDUCED_REDUNDANCY|STANDARD_IA|ONEZONE_IA|INTELLIGENT_TIERING|GLACIER_IR|"
           "OUTPOSTS|SNOW",
           IMPLEMENTED, UNLISTED,
           "The storage class of new objects. Classes whose objects must be restored before a read "
           "cannot be used."),
    NUMBER("rsm.config.upload.rate.limit.bytes.per.second", INT, NULL, 1 << 20, INT32_MAX,
           "bytes per second",
           UNSUPPORTED("remote.log.manager.copy.max.bytes.per.second limits uploads"), UNLISTED,
           "The plug-in's limit on the rate of uploads."),
    END_OF_TABLE,
};
