using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Torc.Base;

namespace Torc.Platform.Settings;

/// <summary>
/// The value of <c>client-output-buffer-limit</c>, which bounds the output that a client has not read. It is either a
/// single size for replies, or a list of client classes as in redis.conf: <c>normal 256mb 0 0 pubsub 32mb 8mb 60</c>.
/// Each class has a hard limit, a soft limit, and the seconds for which the soft limit may be exceeded, where a limit
/// of 0 means none. Normal clients have only a hard limit, for which 0 selects the maximum. Omitted classes keep their
/// defaults.
/// </summary>
public sealed record OutputLimits
{
    public const string Range = "1mb to 64gb, or: normal HARD SOFT SECONDS pubsub HARD SOFT SECONDS";
    private const int WordsPerClass = 4;
    private const long ReplyBytesMin = 1L << 20;
    private const long ReplyBytesMax = 64L << 30;

    /// <summary>The limit on pending replies for one normal client.</summary>
    public long ReplyBytes { get; internal init; } = 256L << 20;

    /// <summary>The hard limit for one pub/sub subscriber, including both replies and messages.</summary>
    public long SubscriberBytes { get; internal init; } = 32L << 20;

    public long SubscriberSoftBytes { get; internal init; } = 8L << 20;

    public int SubscriberSoftSeconds { get; internal init; } = 60;

    public static bool TryParse(string text, [NotNullWhen(true)] out OutputLimits? limits)
    {
        limits = null;
        string[] words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (words.Length == 1 && SizeParser.TryParse(text, out long all)
            && all is >= ReplyBytesMin and <= ReplyBytesMax)
            limits = new OutputLimits { ReplyBytes = all };
        if (words.Length == 0 || words.Length % WordsPerClass != 0)
            return limits is not null;
        var read = new OutputLimits();
        foreach (string[] limit in words.Chunk(WordsPerClass))
        {
            if (!SizeParser.TryParse(limit[1], out long hard) || !SizeParser.TryParse(limit[2], out long soft)
                || !int.TryParse(limit[3], NumberStyles.None, CultureInfo.InvariantCulture, out int seconds))
                return false;
            switch (limit[0].ToLowerInvariant())
            {
                case "normal" when hard is >= ReplyBytesMin and <= ReplyBytesMax or 0:
                    read = read with { ReplyBytes = hard == 0 ? ReplyBytesMax : hard };
                    break;
                case "pubsub":
                    read = read with { SubscriberBytes = hard, SubscriberSoftBytes = soft, SubscriberSoftSeconds = seconds };
                    break;
                case "slave" or "replica":
                    break; // Ignored, because nodes do not replicate over client connections.
                default:
                    return false;
            }
        }
        limits = read;
        return true;
    }

    /// <summary>Formats the limits as Redis's CONFIG GET does.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"normal {ReplyBytes} 0 0 slave 0 0 0 pubsub {SubscriberBytes} {SubscriberSoftBytes} {SubscriberSoftSeconds}");
}
