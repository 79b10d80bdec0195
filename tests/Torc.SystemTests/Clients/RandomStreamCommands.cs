using System.Globalization;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Generates random commands on a few streams and groups, with every option whose result does not depend on timing.
/// Entry IDs are explicit and mostly increasing. All consumers are created up front, because Redis versions differ in
/// which commands create them implicitly.
/// </summary>
internal sealed class RandomStreamCommands(int seed)
{
    private const string LongMs = "1000000";
    private const int BacklogEntries = 700;
    private static readonly string[] Consumers = ["one", "two", "three"];
    private static readonly string[] Fields = ["a", "b", "temperature", ""];

    private readonly Random _random = new(seed);
    private readonly Queue<string[]> _following = new();
    private int _ms = 1;
    private int _recentMs = 12, _sequences = 5; // the ranges from which IDs of existing entries are drawn
    private int _untilBacklog;

    public string[] Next()
    {
        if (_following.TryDequeue(out string[]? following))
            return following;
        return _random.Next(10) switch
        {
            < 3 => Entry(Key()),
            3 => Removal(Key()),
            4 => Range(Key()),
            5 => Group(Key()),
            6 or 7 => ReadGroup(),
            8 => Pending(Key()),
            _ => Any(Key()),
        };
    }

    /// <summary>Like <see cref="Next"/>, but keeps hundreds of entries pending, which Torc stores in blocks.</summary>
    public string[] NextWithBacklog()
    {
        _recentMs = BacklogEntries / 2;
        _sequences = 2;
        if (_following.Count > 0)
            return _following.Dequeue();
        if (_untilBacklog-- > 0)
            return _random.Next(20) switch { 0 => Next(), < 6 => ReadGroup(), _ => Pending(Key()) };
        _untilBacklog = BacklogEntries;
        string key = Key(), group = GroupName();
        foreach (string name in Consumers)
            _following.Enqueue(["XGROUP", "CREATECONSUMER", key, group, name]);
        for (int added = 0; added < BacklogEntries; added++)
        {
            _following.Enqueue(["XADD", key, $"{_ms += 1 - (added % 2)}-*", "a", "1"]);
            if (added % 50 == 0)
                _following.Enqueue(["XREADGROUP", "GROUP", group, Pick(Consumers), "STREAMS", key, ">"]);
        }
        return ["XGROUP", "CREATE", key, group, "$", "MKSTREAM"];
    }

    private string[] Entry(string key)
    {
        _ms += _random.Next(3) == 0 ? 1 : 0;
        string id = _random.Next(3) switch { 0 => $"{_ms}-*", 1 => $"{_ms}-{_random.Next(40)}", _ => Id() };
        return ["XADD", key, .. Maybe("NOMKSTREAM"), .. (_random.Next(5) == 0 ? Trim() : []), id,
            .. Many(() => [Pick(Fields), Number(100)])];
    }

    private string[] Removal(string key) => _random.Next(3) switch
    {
        0 => ["XTRIM", key, .. Trim()],
        _ => ["XDEL", key, .. Many(() => [Id()])],
    };

    /// <summary>
    /// Returns trim options. <c>MINID ~</c> is excluded, because Torc and Redis can trim different entries for it:
    /// Redis removes whole blocks of entries, and judges a block by its last ID even if that entry was deleted.
    /// </summary>
    private string[] Trim() => _random.Next(3) switch
    {
        0 => ["MAXLEN", Number(40)],
        1 => ["MAXLEN", "~", Number(40), .. Maybe("LIMIT", Number(200))],
        _ => ["MINID", .. Maybe("="), Id()],
    };

    private string[] Range(string key) => _random.Next(4) switch
    {
        0 => ["XRANGE", key, RangeBound("-"), RangeBound("+"), .. Maybe("COUNT", Number(5))],
        1 => ["XREVRANGE", key, RangeBound("+"), RangeBound("-"), .. Maybe("COUNT", Number(5))],
        2 => ["XLEN", key],
        _ => ["XREAD", .. Maybe("COUNT", Number(5)), "STREAMS", key, Key(), Id(), Pick("$", "0", Id())],
    };

    private string[] Group(string key)
    {
        string group = GroupName();
        switch (_random.Next(6))
        {
            case 0:
                return ["XGROUP", "SETID", key, group, Pick("$", Id()), .. Maybe("ENTRIESREAD", Number(9))];
            case 1:
                return ["XINFO", "GROUPS", key];
            case 2 when _random.Next(4) == 0:
                return ["XGROUP", "DESTROY", key, group];
            case 3:
                string consumer = Pick(Consumers);
                _following.Enqueue(["XGROUP", "CREATECONSUMER", key, group, consumer]);
                return ["XGROUP", "DELCONSUMER", key, group, consumer];
            default:
                foreach (string name in Consumers)
                    _following.Enqueue(["XGROUP", "CREATECONSUMER", key, group, name]);
                return ["XGROUP", "CREATE", key, group, Pick("$", "0", Id()),
                    .. Maybe("MKSTREAM"), .. Maybe("ENTRIESREAD", Number(9))];
        }
    }

    private string[] ReadGroup()
    {
        string[] before =
            ["XREADGROUP", "GROUP", GroupName(), Pick(Consumers), .. Maybe("COUNT", Number(5)), .. Maybe("NOACK"), "STREAMS"];
        return _random.Next(4) == 0
            ? [.. before, Key(), Key(), ">", Pick(">", "0", Id())]
            : [.. before, Key(), Pick(">", ">", "0", Id())];
    }

    private string[] Pending(string key) => _random.Next(8) switch
    {
        < 2 => ["XACK", key, GroupName(), .. Many(() => [Id()])],
        2 => ["XPENDING", key, GroupName()],
        3 => ["XPENDING", key, GroupName(), .. Maybe("IDLE", LongMs),
            RangeBound("-"), RangeBound("+"), Number(9), .. Maybe(Pick(Consumers))],
        4 => ["XCLAIM", key, GroupName(), Pick(Consumers), Pick("0", LongMs), .. Many(() => [Id()]),
            .. Maybe("FORCE"), .. Maybe("JUSTID"), .. Maybe("RETRYCOUNT", Number(9)),
            .. Maybe("IDLE", LongMs + "0")],
        5 => ["XCLAIM", key, GroupName(), Pick(Consumers), "0", Id(), "LASTID", Id()],
        _ => ["XAUTOCLAIM", key, GroupName(), Pick(Consumers), Pick("0", LongMs), Pick("-", Id()),
            .. Maybe("COUNT", Number(4)), .. Maybe("JUSTID")],
    };

    private string[] Any(string key) => _random.Next(8) switch
    {
        0 => ["TYPE", key],
        1 when _random.Next(3) == 0 => ["DEL", key],
        2 => ["COPY", key, Key(), .. Maybe("REPLACE")],
        3 => ["RENAME", key, Key()],
        4 => ["XSETID", key, $"{_ms += 1}-0", .. Maybe("ENTRIESADDED", "5000")],
        5 => ["OBJECT", "ENCODING", key],
        _ => ["XINFO", "STREAM", key],
    };

    private T Pick<T>(params ReadOnlySpan<T> from) => from[_random.Next(from.Length)];

    private string[] Maybe(params string[] words) => _random.Next(4) == 0 ? words : [];

    private string[] Many(Func<string[]> one) => [.. Enumerable.Range(0, 1 + _random.Next(4)).SelectMany(_ => one())];

    private string Key() => $"x{1 + _random.Next(3)}";

    private string GroupName() => Pick("g", "h");

    private string Number(int below) => _random.Next(below).ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns an ID at or near a recently added entry.</summary>
    private string Id() => $"{Math.Max(_ms - _random.Next(_recentMs), 0)}-{_random.Next(_sequences)}";

    private string RangeBound(string unbounded) => _random.Next(3) switch { 0 => unbounded, 1 => "(" + Id(), _ => Id() };
}
