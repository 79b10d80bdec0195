using System.Text;
using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>MSETNX and MSETEX, which set either all of their keys or none.</summary>
internal static class SetTogetherCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "msetnx", Arity = -3, Kind = CommandKind.Plan, MakePlan = static () => new Plan(1), IsTransaction = static _ => true, Check = CheckPairs,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory, Keys = new KeyPositions(1, -1, 2), Categories = CategoryNames.StringWriteSlow,
            KeySpecFlags = ["OW insert"],
            Group = "string", Since = "1.0.1", Syntax = "key value [key value ...]", Complexity = "O(N) for N keys",
            Summary = "Writes several strings, provided that none of the keys exists. At a local consistency level, "
                + "another client may create one of the keys during the command; the reply is then 0, but the other "
                + "keys may be set.",
        },
        new()
        {
            Name = "msetex", Arity = -4, Kind = CommandKind.Plan, MakePlan = static () => new Plan(2), IsTransaction = static _ => true, Check = CheckMsetEx,
            TtlArgumentsMin = 6,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.MovableKeys, Keys = new KeyPositions(0, 0, 2, NumKeysAt: 1),
            Categories = CategoryNames.StringWriteSlow, KeySpecFlags = ["OW update"], Tips = CommandTips.EachKeySucceeds, MinClusterLevel = ClusterLevel.Collections,
            Group = "string", Since = "8.4.0",
            Syntax = "numkeys key value [key value ...] [NX | XX] "
                + "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
            Complexity = "O(N) for N keys",
            Summary = "Writes several strings at once with a shared TTL. NX requires that none of the keys exists, and "
                + "XX that all do.",
        },
    ];

    private static bool CheckPairs(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count % 2 == 1)
            return true;
        reply.Error(CommandErrors.WrongArgumentCount(request.Spec));
        return false;
    }

    private static bool CheckMsetEx(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        if (!ArgumentText.TryInteger(arguments[1], out long count) || count is < 1 or > int.MaxValue)
            reply.Error(request.Dialect.KeyCountError);
        else if (count > (arguments.Count - 2) / 2)
            reply.Error(request.Dialect.MissingPairsError);
        else if (!StringOptions.TryParse(arguments, 2 + 2 * (int)count, forGetEx: false, out StringOptions options)
            || options.Get || options.Condition != ValueCondition.None)
            reply.Error(CommandErrors.Syntax);
        else
            return !options.HasExpiry || ExpiryOption.CheckPositive(request, options.ExpiryIndex, options.Unit, reply);
        return false;
    }

    /// <summary>Checks which keys exist if NX or XX applies, and then sets all of them.</summary>
    /// <param name="firstKeyAt">
    /// The argument position of the first key: 1 for MSETNX, and 2 for MSETEX, which begins with numkeys and may end
    /// with options.
    /// </param>
    private sealed class Plan(int firstKeyAt) : PartsPlan
    {
        private readonly List<int> _keys = [];
        private int _optionsAt;
        private StringOptions _options;
        private bool _isSetting;
        private long _hits;

        public override void Start(PlanContext context)
        {
            CommandBuffer arguments = context.Arguments;
            _optionsAt = firstKeyAt == 1 ? arguments.Count : 2 + 2 * (int)ArgumentText.Integer(arguments[1]);
            _options = StringOptions.Of(arguments, _optionsAt, forGetEx: false);
            _options.IfMissing |= firstKeyAt == 1;
            KeepLastOfEachKey(arguments);
            _isSetting = !_options.IfMissing && !_options.IfPresent;
            Begin(context, _keys.Count);
        }

        protected override void Issue(PlanContext context, int part)
        {
            Request request = context.NewRequest(!_isSetting ? "exists" : firstKeyAt == 1 ? "setnx" : "set");
            request.Arguments.Add(context.Arguments[_keys[part]]);
            if (_isSetting)
                request.Arguments.Add(context.Arguments[_keys[part] + 1]);
            for (int option = _optionsAt; _isSetting && option < context.Arguments.Count; option++)
                request.Arguments.Add(context.Arguments[option]);
            context.Issue(request);
        }

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
            _hits += _isSetting && firstKeyAt != 1 ? (ReplyReader.IsNull(reply) ? 0 : 1) : ReplyReader.IntegerOf(reply);

        protected override void OnAllDone(PlanContext context)
        {
            if (!_isSetting && _hits == (_options.IfPresent ? _keys.Count : 0))
            {
                _isSetting = true;
                _hits = 0;
                Begin(context, _keys.Count);
                return;
            }
            context.Reply.Integer(_isSetting && _hits == _keys.Count ? 1 : 0);
            context.Finish();
        }

        /// <summary>A key that is named twice gets its last value, as with MSET.</summary>
        private void KeepLastOfEachKey(CommandBuffer arguments)
        {
            var seen = new HashSet<string>(StringComparer.Ordinal);
            for (int key = _optionsAt - 2; key >= firstKeyAt; key -= 2)
            {
                if (seen.Add(Encoding.Latin1.GetString(arguments[key])))
                    _keys.Add(key);
            }
            _keys.Reverse();
        }
    }
}
