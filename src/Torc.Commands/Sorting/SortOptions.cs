using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sorting;

/// <summary>The arguments of SORT and SORT_RO that follow the key.</summary>
internal sealed class SortOptions
{
    public SortKeyPattern? By { get; private set; }

    /// <summary>Whether any BY pattern has no asterisk, which disables sorting.</summary>
    public bool KeepsOrder { get; private set; }

    public List<SortKeyPattern> Get { get; } = [];

    public bool GetsKeys => Get.Exists(static pattern => pattern.NamesKey);

    /// <summary>Whether BY or GET reads other keys.</summary>
    public bool ReadsKeys => By is not null || GetsKeys;

    public bool IsAlphabetic { get; private set; }

    public bool IsDescending { get; private set; }

    public long Offset { get; private set; }

    /// <summary>The count of LIMIT. A negative count means all elements.</summary>
    public long Count { get; private set; } = -1;

    /// <summary>The argument position of the STORE destination, or 0 without STORE.</summary>
    public int StoreAt { get; private set; }

    /// <summary>Parses the options. Returns the error, or an empty span on success.</summary>
    public static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, bool mayStore, out SortOptions options, int commandAt = 0)
    {
        options = new SortOptions();
        for (int i = commandAt + 2; i < arguments.Count; i++)
        {
            ReadOnlySpan<byte> word = arguments[i];
            int rest = arguments.Count - i - 1;
            if (word.Is("ASC"u8))
                options.IsDescending = false;
            else if (word.Is("DESC"u8))
                options.IsDescending = true;
            else if (word.Is("ALPHA"u8))
                options.IsAlphabetic = true;
            else if (word.Is("LIMIT"u8) && rest >= 2)
            {
                if (!ArgumentText.TryInteger(arguments[i + 1], out long offset) || !ArgumentText.TryInteger(arguments[i + 2], out long count))
                    return CommandErrors.NotInteger;
                (options.Offset, options.Count) = (offset, count);
                i += 2;
            }
            else if (word.Is("BY"u8) && rest >= 1)
                options.SetBy(arguments[++i]);
            else if (word.Is("GET"u8) && rest >= 1)
                options.Get.Add(new SortKeyPattern(arguments[++i]));
            else if (mayStore && word.Is("STORE"u8) && rest >= 1)
                options.StoreAt = ++i;
            else
                return CommandErrors.Syntax;
        }
        return default;
    }

    /// <summary>Returns the range that LIMIT selects from a collection of the given length.</summary>
    public (int First, int Count) Limit(int length)
    {
        int first = (int)Math.Clamp(Offset, 0, length);
        return (first, Count < 0 ? length - first : (int)Math.Min(Count, length - first));
    }

    private void SetBy(ReadOnlySpan<byte> pattern)
    {
        KeepsOrder |= !pattern.Contains((byte)'*');
        By = KeepsOrder ? null : new SortKeyPattern(pattern);
    }
}

/// <summary>A pattern of BY or GET: <c>weight_*</c>, <c>object_*->field</c>, or <c>#</c> for the element itself.</summary>
internal sealed class SortKeyPattern
{
    private readonly byte[] _before, _after, _field;

    public SortKeyPattern(ReadOnlySpan<byte> pattern)
    {
        IsElementItself = pattern.SequenceEqual("#"u8);
        int asterisk = pattern.IndexOf((byte)'*');
        int arrow = asterisk < 0 ? -1 : pattern[asterisk..].IndexOf("->"u8) + asterisk;
        bool hasField = arrow > asterisk && arrow + 2 < pattern.Length;
        _field = hasField ? pattern[(arrow + 2)..].ToArray() : [];
        NamesKey = asterisk >= 0;
        _before = NamesKey ? pattern[..asterisk].ToArray() : [];
        _after = NamesKey ? pattern[(asterisk + 1)..(hasField ? arrow : pattern.Length)].ToArray() : [];
    }

    public bool IsElementItself { get; }

    /// <summary>Whether the pattern has an asterisk. As in Redis, other patterns except # yield nil.</summary>
    public bool NamesKey { get; }

    /// <summary>Whether the reply to a read has no value. As in Redis, a key of the wrong type has none.</summary>
    public static bool IsMissing(ReadOnlySpan<byte> reply) =>
        ReplyReader.IsNull(reply) || reply.StartsWith("-WRONGTYPE"u8);

    public byte[] KeyOf(ReadOnlySpan<byte> element) => [.. _before, .. element, .. _after];

    /// <summary>Requests the key or hash field that the pattern names for an element, and returns the part.</summary>
    public int IssueRead(PlanContext context, ReadOnlySpan<byte> element)
    {
        Request request = context.NewRequest(_field.Length > 0 ? "hget" : "get");
        request.Arguments.Add(KeyOf(element));
        if (_field.Length > 0)
            request.Arguments.Add(_field);
        return context.Issue(request);
    }
}
