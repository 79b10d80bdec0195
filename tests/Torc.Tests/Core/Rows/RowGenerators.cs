using FsCheck;
using FsCheck.Fluent;
using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>
/// Generates random rows from small pools of values, so that versions, data types and sub-keys often collide. A row is
/// the stored state of one key: a base (the version and data type of the last write that replaced the whole key), an
/// expiry, and cells (versioned values, each named by a sub-key such as a hash field).
/// </summary>
internal static class RowGenerators
{
    private static readonly RowKind[] Collections =
    [
        RowKind.Hash, RowKind.Set, RowKind.SortedSet, RowKind.List, RowKind.Counter, RowKind.Stream, RowKind.Json,
        RowKind.Suggestions, RowKind.Series, RowKind.Bloom, RowKind.JsonFragments, RowKind.Cuckoo,
        RowKind.CountMinSketch, RowKind.TopK, RowKind.TDigest, RowKind.VectorSet, RowKind.Array,
    ];

    /// <summary>
    /// Rows with arbitrary contents. Two may even differ at the same version, which replication never produces.
    /// </summary>
    public static Arbitrary<RowModel> AnyRow => Rows(unconstrained: true).ToArbitrary();

    /// <summary>
    /// Rows as replication produces them: two writes of a base, expiry or cell with the same version have the same
    /// contents.
    /// </summary>
    public static Arbitrary<RowModel> ProtocolRow => Rows(unconstrained: false).ToArbitrary();

    /// <summary>Rows of one kind only.</summary>
    public static Arbitrary<RowModel> RowOf(RowKind kind) => Rows(unconstrained: false, kind).ToArbitrary();

    private static Gen<Version> Versions =>
        from stamp in Gen.Choose(1, 5)
        from actor in Gen.Choose(1, 2)
        select new Version((ulong)stamp, (ulong)actor);

    private static Gen<RowModel> Rows(bool unconstrained, RowKind? only = null) =>
        from bases in UpTo(2, Bases(unconstrained, only))
        from expiries in UpTo(1, Expiries(unconstrained))
        from cells in UpTo(4, Cells(unconstrained, only))
        select new RowModel(bases, expiries, cells);

    private static Gen<T[]> UpTo<T>(int countMax, Gen<T> element) =>
        from count in Gen.Choose(0, countMax)
        from elements in element.ArrayOf(count)
        select elements;

    private static Gen<(Version, RowKind)> Bases(bool unconstrained, RowKind? only) =>
        from version in Versions
        from randomValue in Gen.Choose(0, 9)
        let kind = unconstrained ? (RowKind)randomValue : only ?? (RowKind)((version.Stamp * 2 + version.ActorValue) % 10)
        select (version, version.Stamp % 4 == 0 && !unconstrained ? RowKind.None : kind);

    private static Gen<(Version, long)> Expiries(bool unconstrained) =>
        from version in Versions
        from randomValue in Gen.Choose(0, 300)
        select (version, unconstrained ? randomValue : (long)version.Stamp * 100 % 300);

    private static Gen<CellModel> Cells(bool unconstrained, RowKind? only) =>
        from version in Versions
        from kind in only is { } one ? Gen.Constant(one) : Gen.OneOf(Gen.Constant(RowKind.String), Gen.Elements(Collections))
        from subKey in Gen.Elements("", "a", "ab", "b", new string('k', 200))
        from randomValue in Gen.Elements<string?>(null, "", "x", "yy")
        let value = unconstrained ? randomValue : version.Stamp % 3 == 0 ? null : version.ToString()
        select kind == RowKind.String
            ? new CellModel(kind, "", version, value ?? "t")
            : new CellModel(kind, subKey, version, value);
}
