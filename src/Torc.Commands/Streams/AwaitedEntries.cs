using System.Globalization;
using System.Text;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>How XREAD and XREADGROUP wait for entries.</summary>
internal static class AwaitedEntries
{
    private const int ChecksPerIdleTime = 10, RetryMsMin = 25, RetryMsMax = 1_000;

    /// <param name="keywordFrom">
    /// The first argument position at which STREAMS can appear: 1 for XREAD, and 4 for XREADGROUP.
    /// </param>
    public static Blocking BlockingWithStreamsFrom(int keywordFrom) =>
        new(RowKind.Stream, KeyPositions.AfterKeyword("STREAMS", keywordFrom), TimeoutMs, RewriteForOneKey)
        {
            BlocksOnlyWithOption = true,
            PinArguments = keywordFrom == 1 ? ResolveIds : null,
            EndsOnKeyDeletion = keywordFrom != 1,
            RetryMs = keywordFrom == 1 ? null : RetryMs,
        };

    private static double TimeoutMs(CommandBuffer arguments)
    {
        ReadOptions.TryParse(arguments, out ReadOptions options);
        return options.BlockMs ?? -1;
    }

    /// <summary>With CLAIM, a pending entry becomes available by growing older, which no write announces.</summary>
    private static int? RetryMs(CommandBuffer arguments)
    {
        ReadOptions.TryParse(arguments, out ReadOptions options);
        return options.ClaimIdleMs is > 0 and long idleMs
            ? (int)Math.Clamp(idleMs / ChecksPerIdleTime, RetryMsMin, RetryMsMax)
            : null;
    }

    private static void RewriteForOneKey(CommandBuffer arguments, int key, CommandBuffer singleKeyCommand)
    {
        ReadOptions.TryParse(arguments, out ReadOptions options);
        for (int i = 0; i < options.KeysAt; i++)
            singleKeyCommand.Add(arguments[i]);
        singleKeyCommand.Add(arguments[key]);
        singleKeyCommand.Add(arguments[key + options.KeyCount]);
    }

    /// <summary>
    /// Replaces <c>$</c> and <c>+</c> with the stream's current last ID before blocking. Otherwise a retry would
    /// resolve them again, and skip entries that were added during the wait.
    /// </summary>
    private static void ResolveIds(CommandBuffer arguments, Transaction transaction, byte keyspace, CommandBuffer resolved)
    {
        ReadOptions.TryParse(arguments, out ReadOptions options);
        for (int i = 0; i < arguments.Count; i++)
        {
            int key = i - options.KeyCount;
            if (key < options.KeysAt || !(arguments[i].SequenceEqual("$"u8) || arguments[i].SequenceEqual("+"u8)))
            {
                resolved.Add(arguments[i]);
                continue;
            }
            StreamId last = new StreamHeader(transaction.HeaderOf(RowKind.Stream, keyspace, arguments[key])).LastId;
            resolved.Add(Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{last.Ms}-{last.Sequence}")));
        }
    }
}
