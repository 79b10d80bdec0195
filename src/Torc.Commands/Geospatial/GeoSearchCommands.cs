using Torc.Commands.Collections;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Geospatial;

/// <summary>GEOSEARCH, GEOSEARCHSTORE and the older GEORADIUS and GEORADIUSBYMEMBER with their read-only forms.</summary>
internal static class GeoSearchCommands
{
    private const string UnitSyntax = " <M | KM | FT | MI>", CountSyntax = " [COUNT count [ANY]]", OrderSyntax = " [ASC | DESC]", WithSyntax = " [WITHCOORD] [WITHDIST] [WITHHASH]";
    private const string AreaSyntax = " [FROMMEMBER member | FROMLONLAT longitude latitude] <BYRADIUS radius" + UnitSyntax
        + " | BYBOX width height" + UnitSyntax + " | BYPOLYGON num-vertices longitude latitude [longitude latitude ...]>"
        + OrderSyntax + CountSyntax;
    private const string PointSyntax = "key longitude latitude radius" + UnitSyntax + WithSyntax + CountSyntax + OrderSyntax, MemberSyntax = "key member radius" + UnitSyntax + WithSyntax + CountSyntax + OrderSyntax;
    private const string StoreSyntax = " [STORE key | STOREDIST key]";

    private static readonly string[] StoreKeyUses = ["RO access", "? OW update"];

    public static IEnumerable<CommandSpec> Specs =>
    [
        MakeReadOnly("geosearch", -7, "6.2.0", "key" + AreaSyntax + WithSyntax, GeoSearchForm.Search,
            "Finds the members that lie within a circle, rectangle or polygon. Only a polygon needs no center."),
        GeoCommands.Family.Plan("geosearchstore", -8, "6.2.0", "destination source" + AreaSyntax + " [STOREDIST]",
            static () => new Plan(GeoSearchForm.Store, sourceAt: 2), KeyPositions.Two,
            ["OW update", "RO access"],
                "Like GEOSEARCH, but stores the members at the destination key.",
                isWrite: true,
            check: static (request, reply) => Check(request, GeoSearchForm.Store, mayStore: true, reply))
                with { EventsOfPlan = EventsOf, IsTransaction = static _ => true },
        MakeWithStore("georadius", -6, PointSyntax + StoreSyntax, GeoSearchForm.Radius,
            "Finds the members within a radius of a point, and returns or stores them.")
            with { EventsOfPlan = EventsOf },
        MakeWithStore("georadiusbymember", -5, MemberSyntax + StoreSyntax, GeoSearchForm.RadiusByMember,
            "Finds the members within a radius of another member, and returns or stores them.")
            with { EventsOfPlan = EventsOf },
        MakeReadOnly("georadius_ro", -6, "3.2.10", PointSyntax, GeoSearchForm.Radius,
            "Finds the members within a radius of a point. This is the read-only form of GEORADIUS."),
        MakeReadOnly("georadiusbymember_ro", -5, "3.2.10", MemberSyntax, GeoSearchForm.RadiusByMember,
            "Finds the members within a radius of another member. This is the read-only form of GEORADIUSBYMEMBER."),
        GeoSubsetCommand.Spec,
    ];

    /// <summary>
    /// Returns the argument index of the destination key, or 0 if the command does not store its result.
    /// </summary>
    private static int StoreAt(CommandBuffer arguments, string command)
    {
        GeoSearchForm form = command == "geosearchstore" ? GeoSearchForm.Store : command == "georadius" ? GeoSearchForm.Radius : GeoSearchForm.RadiusByMember;
        return GeoSearchOptions.TryParse(arguments, form, mayStore: true, out GeoSearchOptions options) is null ? options.StoreAt : 0;
    }

    /// <summary>
    /// Finds the destination key of a command that starts at argument <paramref name="from"/>. The last STORE or
    /// STOREDIST option wins.
    /// </summary>
    private static int FindStore(CommandBuffer arguments, int from)
    {
        int found = 0;
        // Skip the command name and the required arguments, of which there are at least four.
        for (int at = from + 5; at < arguments.Count - 1; at++)
        {
            if (arguments[at].Is("STORE"u8) || arguments[at].Is("STOREDIST"u8))
                found = ++at; // skip the key, which might itself be named STORE
        }
        return found;
    }

    private static CommandSpec MakeReadOnly(string name, int arity, string since, string syntax, GeoSearchForm form, string summary) => GeoCommands.Family.Read(
        name, arity, since, syntax, (in ReadContext context) => OnRead(context, form, mayStore: false), summary,
        check: (request, reply) => Check(request, form, mayStore: false, reply));

    private static CommandSpec MakeWithStore(string name, int arity, string syntax, GeoSearchForm form, string summary)
    {
        CommandSpec spec = GeoCommands.Family.Plan(
            name, arity, "3.2.0", syntax, () => new Plan(form, sourceAt: 1), KeyPositions.One, StoreKeyUses, summary,
            isWrite: true, check: (request, reply) => Check(request, form, mayStore: true, reply));
        return spec with
        {
            Flags = spec.Flags | CommandFlags.MovableKeys,
            Keys = KeyPositions.One with { FindKeyInOptions = FindStore },
            KindFor = arguments => StoreAt(arguments, name) > 0 ? CommandKind.Plan : CommandKind.Read,
            IsTransaction = static _ => true,
            OnRead = (in ReadContext context) => OnRead(context, form, mayStore: true),
        };
    }

    private static bool Check(Request request, GeoSearchForm form, bool mayStore, ByteWriter reply)
    {
        string? error = GeoSearchOptions.TryParse(
            request.Arguments, form, mayStore, out GeoSearchOptions options, request.Dialect);
        if (error is not null)
            reply.Error(error);
        return error is null && (options.Polygon is null || Redis8Options.CheckClusterLevel(request, "BYPOLYGON", reply));
    }

    private static void OnRead(in ReadContext context, GeoSearchForm form, bool mayStore)
    {
        if (!context.TryElements(RowKind.SortedSet, out ElementReader members))
            return;
        GeoSearchOptions.TryParse(context.Arguments, form, mayStore, out GeoSearchOptions options);
        if (!context.IsLive)
            context.Reply.ArrayHeader(0);
        else if (GeoSearch.Find(members, context.Arguments, options, CommandProgress.Of(context.Row)) is { } found)
            GeoSearch.Answer(found, options, context.Request.Protocol, context.Reply);
        else
            context.Reply.Error(MissingMember(context.Request, options));
    }

    private static string MissingMember(Request request, in GeoSearchOptions options)
    {
        const int shownBytesMax = 128;
        ReadOnlySpan<byte> member = request.Arguments[options.MemberAt];
        return request.Dialect.MissingGeoMemberError(member[..Math.Min(member.Length, shownBytesMax)].Text());
    }

    /// <summary>Runs the search and stores the results in the destination key.</summary>
    private sealed class Plan(GeoSearchForm form, int sourceAt) : CollectionsPlan
    {
        protected override bool ReadsSubsets => true;

        protected override void AddSources(CommandBuffer arguments, List<int> sources) => sources.Add(sourceAt);

        protected override bool TryAskForSubset(PlanContext context, int keyAt)
        {
            if (context.Session.View.Map!.Level < ClusterLevel.GeoSubsets)
                return false;
            GeoSubsetCommand.Ask(context, keyAt, form);
            return true;
        }

        protected override void Combine(PlanContext context, FetchedValue?[] rows)
        {
            if (!CheckTypes(context, rows, RowKind.SortedSet))
                return;
            GeoSearchOptions.TryParse(context.Arguments, form, mayStore: true, out GeoSearchOptions options);
            List<GeoSearch.Found>? found = rows[0] is { } row
                ? GeoSearch.Find(
                    new ElementReader(RowKind.SortedSet, row.Value, 0), context.Arguments, options,
                    CommandProgress.None)
                : [];
            if (found is null)
            {
                context.Reply.Error(MissingMember(context.Call, options));
                context.Finish();
                return;
            }
            var result = new ElementTable(RowKind.SortedSet, default, 0);
            foreach (GeoSearch.Found match in found)
                result.Add(match.Name, score: options.StoresDistance ? match.Distance : match.Score);
            using var packed = new ByteWriter();
            result.Pack(packed);
            result.Dispose();
            Store(context, options.StoreAt, RowKind.SortedSet, packed.Written, found.Count);
        }
    }

    private static PlanEvent[] EventsOf(Request call) => StoreAt(call.Arguments, call.Spec.Name) is > 0 and int key
        ? [new(call.Spec.Name == "geosearchstore" ? "geosearchstore" : "georadiusstore", key)]
        : [];
}
