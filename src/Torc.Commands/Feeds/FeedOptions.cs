using System.Text;
using Torc.Core.Feeds;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>Converts between the arguments of TORC.FEED CREATE and a <see cref="FeedDefinition"/>.</summary>
public static class FeedOptions
{
    private const int NameAt = 2;

    /// <summary>The command that creates such a feed in the selected database.</summary>
    public static byte[][] CommandFor(FeedDefinition feed) =>
    [
        .. Words($"TORC.FEED CREATE {feed.Name} PREFIX"),
        feed.Prefix,
        .. Words($"STREAMS {feed.Streams} VALUES {feed.ValuesName} MAXAGE {feed.MaxAgeSeconds}"),
        .. Words($"MAXBYTES {feed.MaxBytes}{(feed.HasSnapshot ? " SNAPSHOT" : "")}"),
    ];

    internal static bool AreSame(FeedDefinition one, FeedDefinition other) =>
        one.Database == other.Database && CommandFor(one).SequenceEqual(CommandFor(other), BytesComparer.Instance);

    internal static bool Check(Request request, ByteWriter reply)
    {
        string? error = Parse(request, out _);
        if (error is not null)
            reply.Error(error);
        return error is null;
    }

    /// <summary>
    /// Parses the arguments, and returns an error or null. The feed's ID and physical database number are assigned when
    /// it is added to the cluster map.
    /// </summary>
    internal static string? Parse(Request request, out FeedDefinition feed)
    {
        CommandBuffer arguments = request.Arguments;
        feed = new FeedDefinition(Id: 0, arguments[NameAt].Text(), request.Keyspace, StorageId: 0, Prefix: []);
        if (!FeedDefinition.IsValidName(feed.Name))
        {
            return $"ERR invalid feed name; use 1 to {FeedDefinition.NameLengthMax} letters, digits, hyphens, "
                + "underscores or dots";
        }
        HashSet<string> given = [];
        for (int at = NameAt + 1; at < arguments.Count; at++)
        {
            string option = arguments[at].Text().ToUpperInvariant();
            if (option is not ("PREFIX" or "STREAMS" or "VALUES" or "SNAPSHOT" or "MAXAGE" or "MAXBYTES"))
                return $"ERR unknown option '{arguments[at].Text()}'; see TORC.FEED HELP";
            if (!given.Add(option))
                return $"ERR {option} is given twice";
            if (option == "SNAPSHOT")
                feed = feed with { HasSnapshot = true };
            else if (++at == arguments.Count)
                return $"ERR {option} needs a value";
            else if (Apply(option, arguments[at], ref feed) is { } expected)
                return $"ERR {option} must be {expected}";
        }
        return given.Contains("PREFIX") ? null : "ERR PREFIX is required; use an empty prefix to cover all keys";
    }

    /// <summary>Returns null, or a description of the valid values.</summary>
    private static string? Apply(string option, ReadOnlySpan<byte> value, ref FeedDefinition feed)
    {
        long number = ArgumentText.TryInteger(value, out long parsed) ? parsed : 0;
        switch (option)
        {
            case "PREFIX":
                feed = feed with { Prefix = value.ToArray() };
                return value.Length <= FeedDefinition.PrefixBytesMax && !value.StartsWith(FeedKeys.StreamPrefix) ? null
                    : $"at most {FeedDefinition.PrefixBytesMax} bytes long, and cannot begin with __feed__:";
            case "VALUES":
                bool isKnown = Enum.TryParse(value.Text(), ignoreCase: true, out FeedValues values);
                feed = feed with { Values = values };
                return isKnown && Enum.IsDefined(values) && Ascii.EqualsIgnoreCase(value, feed.ValuesName) ? null
                    : "NONE, NEW, OLD or BOTH";
            case "STREAMS":
                feed = feed with { Streams = int.CreateSaturating(number) };
                return CheckRange(number, FeedDefinition.StreamsMax);
            case "MAXAGE":
                feed = feed with { MaxAgeSeconds = number };
                return CheckRange(number, FeedDefinition.MaxAgeSecondsMax);
            default:
                bool isSize = SizeParser.TryParse(value.Text(), out long bytes);
                feed = feed with { MaxBytes = bytes };
                return isSize && bytes > 0 ? null : "a positive size, such as 1000000 or 100mb";
        }
    }

    private static string? CheckRange(long number, long max) =>
        number > 0 && number <= max ? null : $"an integer from 1 to {max}";

    private static IEnumerable<byte[]> Words(string text) => text.Split(' ').Select(Encoding.ASCII.GetBytes);
}
