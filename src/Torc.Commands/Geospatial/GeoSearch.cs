using Torc.Core.Rows;
using Torc.Core.Rows.Steps;
using Torc.Protocols.Resp;

namespace Torc.Commands.Geospatial;

/// <summary>
/// Finds the members of a sorted set that lie inside a shape, by reading the geohash cells that cover it.
/// </summary>
internal static class GeoSearch
{
    private const int CellsMax = 9;

    /// <summary>The approximate memory of one result, without its name.</summary>
    private const int FoundBytes = 64;

    /// <summary>Testing a member takes about as long as searching this many bytes.</summary>
    private const int MemberCostBytes = 128;

    /// <summary>With COUNT, the results are cut down to it when there are twice as many, plus this number.</summary>
    private const int SurplusMin = 64;

    /// <param name="Name">The member's name.</param>
    /// <param name="Score">The member's score, which encodes its position.</param>
    /// <param name="Distance">The distance from the center, in the requested unit.</param>
    /// <param name="Cell">
    /// The index of the searched cell that contains the member. As in Redis, unsorted results are in cell order.
    /// </param>
    public readonly record struct Found(byte[] Name, double Score, double Distance, int Cell);

    /// <summary>Runs the search. Returns null if the member given as the center does not exist.</summary>
    public static List<Found>? Find(
        ElementReader members, CommandBuffer arguments, in GeoSearchOptions options, CommandProgress progress)
    {
        GeoPoint center = options.Center ?? options.Polygon?.Centroid() ?? default;
        if (options.MemberAt > 0)
        {
            ElementReader member = members;
            if (!member.MoveTo(arguments[options.MemberAt]))
                return null;
            center = GeoPoint.Of(member.Score);
        }
        GeoShape shape = options.Shape(center);
        State state = progress.Resume<State>();
        List<Found> found = state.Results;
        Span<GeoCell> cells = stackalloc GeoCell[CellsMax];
        Span<ulong> numbers = stackalloc ulong[CellsMax];
        int count = shape.Cover(cells);
        for (int i = 0; i < count; i++)
            numbers[i] = cells[i].Number;
        int restBits = 2 * (GeoCell.StepsMax - cells[0].Steps);
        long wanted = options.IsAny ? options.Count : long.MaxValue;
        for (; state.Cell < count && found.Count < wanted; state.Cell++, state.VisitedInCell = 0)
        {
            ulong number = numbers[state.Cell];
            if (numbers[..state.Cell].Contains(number))
                continue;
            ElementReader inCell = members;
            inCell.Skip((number == 0 ? 0 : members.RankOf(number << restBits, default)) + state.VisitedInCell);
            while (found.Count < wanted && inCell.MoveNext() && (ulong)inCell.Score >> restBits == number)
            {
                if (shape.Contains(GeoPoint.Of(inCell.Score), out double distance))
                {
                    members.CheckMemory(state.Bytes + FoundBytes + inCell.Name.Length);
                    var member = new Found(inCell.Name.ToArray(), inCell.Score, distance / options.Unit, state.Cell);
                    state.Add(member, options);
                }
                state.VisitedInCell++;
                progress.Advance(MemberCostBytes);
            }
        }
        SortAndLimit(found, options);
        return [.. found];
    }

    public static void Answer(List<Found> found, in GeoSearchOptions options, RespProtocol protocol, ByteWriter reply)
    {
        int parts = 1 + (options.WithDistance ? 1 : 0) + (options.WithHash ? 1 : 0) + (options.WithPoint ? 1 : 0);
        reply.ArrayHeader(found.Count);
        foreach (Found member in found)
        {
            if (parts > 1)
                reply.ArrayHeader(parts);
            reply.Bulk(member.Name);
            if (options.WithDistance)
                GeoArguments.ReplyDistance(member.Distance, reply);
            if (options.WithHash)
                reply.Integer((long)member.Score);
            if (options.WithPoint)
                GeoArguments.ReplyPoint(GeoPoint.Of(member.Score), protocol, reply);
        }
    }

    /// <summary>
    /// Sorts the results and applies COUNT, which selects the nearest members unless ANY or DESC is given.
    /// </summary>
    private static void SortAndLimit(List<Found> found, in GeoSearchOptions options)
    {
        int wanted = options.Count == 0 ? found.Count : (int)Math.Min(options.Count, found.Count);
        IEnumerable<Found> ordered = found.OrderBy(static member => member.Cell);
        if (options.IsAny)
            ordered = ordered.Take(wanted);
        if (options.IsDescending is true)
            ordered = ordered.OrderByDescending(static member => member.Distance);
        else if (options.IsDescending is false || (options.Count > 0 && !options.IsAny))
            ordered = ordered.OrderBy(static member => member.Distance);
        Found[] kept = [.. ordered.Take(wanted)];
        found.Clear();
        found.AddRange(kept);
    }

    private sealed class State
    {
        public List<Found> Results { get; } = [];

        public long Bytes { get; private set; }

        public int Cell { get; set; }

        public int VisitedInCell { get; set; }

        public void Add(Found member, in GeoSearchOptions options)
        {
            Results.Add(member);
            Bytes += FoundBytes + member.Name.Length;
            if (options.Count == 0 || (Results.Count - SurplusMin) / 2 < options.Count)
                return;
            SortAndLimit(Results, options);
            Bytes = Results.Sum(static kept => (long)FoundBytes + kept.Name.Length);
        }
    }
}
