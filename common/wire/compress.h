/* The compression codecs of record batches, as streams and for whole buffers.
 *
 * gzip, lz4 and zstd use their standard frames. snappy is written in the xerial framing that the
 * Java client uses; a single unframed block, as librdkafka writes it, is also read.
 * Every function may be called on any thread. */
#pragma once

#include "common/base/prelude.h"

/* The values are the codec ids in a batch's attributes. */
enum batch_codec { BATCH_NONE, BATCH_GZIP, BATCH_SNAPPY, BATCH_LZ4, BATCH_ZSTD };

enum { COMPRESSION_DEFAULT_LEVEL = 0 };

struct compressor;

/* Creates a streaming compressor that appends its output to `out`, which must outlive it. `codec`
 * must be valid. `level` is COMPRESSION_DEFAULT_LEVEL or a valid compression.CODEC.level (KIP-390).
 * `size_hint` is the approximate input size in bytes, or 0 if unknown; it limits zstd's working
 * memory. */
struct compressor *compressor_new(enum batch_codec codec, int level, size_t size_hint,
                                  struct bytes *out);
void compressor_write(struct compressor *c, const void *data, size_t size);
/* Writes the end of the stream and frees the compressor. */
void compressor_finish(struct compressor *c);

struct decompressor;

/* Creates a streaming decompressor for `data`, which must outlive it. It produces at most
 * `limit_bytes`.
 *
 * Memory use is small, with two exceptions. A snappy block is decompressed whole, to at most 22
 * times its size. A zstd frame may need a window of up to 128 MiB. */
struct decompressor *decompressor_new(enum batch_codec codec, const void *data, size_t size,
                                      size_t limit_bytes);
/* Appends the next decompressed chunk, usually up to 64 KiB, to `out`. Appending nothing means that
 * the stream has ended. Returns ERR_CORRUPT for malformed data, ERR_TOO_LARGE if the output exceeds
 * limit_bytes, or ERR_UNSUPPORTED for an unknown codec. Do not read again after an error. */
enum err decompressor_read(struct decompressor *d, struct bytes *out, struct err_text *text);
/* Frees the decompressor. `d` may be NULL. */
void decompressor_free(struct decompressor *d);

/* Appends `data`, compressed at the default level, to `out`. ERR_UNSUPPORTED: unknown codec. */
enum err batch_compress(enum batch_codec codec, const void *data, size_t size, struct bytes *out,
                        struct err_text *text);
/* Decompresses all of `data` and appends the result to `out`. On failure it appends nothing and
 * returns one of the errors of decompressor_read. */
enum err batch_decompress(enum batch_codec codec, const void *data, size_t size, size_t limit_bytes,
                          struct bytes *out, struct err_text *text);

/* Returns false if the compressed data uses an LZ4 or snappy framing option that Java consumers
 * cannot read. Source: Kafka's Lz4BlockInputStream, xerial's SnappyInputStream. */
bool compression_is_portable(enum batch_codec codec, const uint8_t *data, size_t size);

/* The snappy stream format of the xerial library, which Kafka's Java client uses. The header holds
 * magic bytes and two int32 version numbers. Each compressed block after it is prefixed with its
 * int32 size. All integers are big-endian. */

#define XERIAL_HEADER "\x82SNAPPY\0\0\0\0\1\0\0\0\1"
enum { XERIAL_MAGIC_BYTES = 8, XERIAL_HEADER_BYTES = 16 };
