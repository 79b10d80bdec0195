using FsCheck;
using FsCheck.Fluent;
using Torc.Base;
using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>
/// Fuzzes the row decoder. Untrusted bytes must either be the canonical encoding of a row or be refused, and decoding
/// must never throw. See <c>docs/internals/formats/row.md</c> for the format.
/// </summary>
public sealed class RowDecodeHostileTests
{
    [Fact]
    public void Random_changes_of_valid_rows_are_refused_or_canonical() =>
        Prop.ForAll(RowGenerators.AnyRow, Gen.Choose(0, int.MaxValue).ToArbitrary(), (row, seed) =>
        {
            EncodedRow valid = row.Encode();
            var random = new SeededRandom((ulong)seed);
            for (int change = 0; change < 20; change++)
                AssertRefusedOrCanonical(valid.Max, Mutate(valid.Bytes, random));
        }).Check(Config.QuickThrowOnFailure.WithMaxTest(2_000));

    [Fact]
    public void Every_truncation_and_every_flipped_bit_is_refused_or_canonical() =>
        Prop.ForAll(RowGenerators.AnyRow, row =>
        {
            EncodedRow valid = row.Encode();
            for (int length = 0; length < valid.Bytes.Length; length++)
                AssertRefusedOrCanonical(valid.Max, valid.Bytes[..length]);
            for (int bit = 0; bit < valid.Bytes.Length * 8; bit++)
            {
                byte[] flipped = [.. valid.Bytes];
                flipped[bit / 8] ^= (byte)(1 << bit % 8);
                AssertRefusedOrCanonical(valid.Max, flipped);
            }
        }).Check(Config.QuickThrowOnFailure.WithMaxTest(300));

    [Fact]
    public void Random_bytes_are_refused_or_canonical()
    {
        for (ulong seed = 0; seed < 20_000; seed++)
        {
            var random = new SeededRandom(seed);
            var bytes = new byte[random.Below(60)];
            random.Fill(bytes);
            AssertRefusedOrCanonical(new Version(7, 3), bytes);
        }
    }

    [Theory]
    [InlineData("", "a version without any bytes")]
    [InlineData("00", "no component has the maximum version")]
    [InlineData("0800", "bytes after a delete")]
    [InlineData("18", "no such base tag")]
    [InlineData("01", "a kind without a base")]
    [InlineData("2800", "a delete covers its own expiry")]
    [InlineData("298000", "a varint longer than needed")]
    [InlineData("29FFFFFFFFFFFFFFFFFF01", "an expiry time beyond 63 bits")]
    [InlineData("8900", "valid: a string whose cell is not there", true)]
    [InlineData("8801", "a count beyond the input")]
    [InlineData("8800", "a delete in general form")]
    [InlineData("8901010000", "a string that fits the short form")]
    [InlineData("8A01020161FF", "a length beyond the input")]
    [InlineData("8A0202016100020161", "two cells with the same sub-key")]
    [InlineData("8A02020162000201610000", "cells out of order")]
    [InlineData("8A0102016100", "valid: one cell", true)]
    [InlineData("8A01420161", "an unknown cell flag")]
    [InlineData("8A0112016100", "base version although it is max")]
    [InlineData("8A0101016100", "a string cell with a sub-key")]
    [InlineData("8A010900", "a string cell that is a tombstone")]
    [InlineData("0EFEFFFFFF7F010000000000000076", "valid: a string with attributes", true)]
    [InlineData("0E808080808001010000000000000076", "flags beyond 32 bits")]
    [InlineData("0E00000000000000000076", "attributes without a CAS")]
    [InlineData("0E00010000", "attributes that are cut off")]
    [InlineData("0E1131", "valid: a JSON document", true)]
    [InlineData("0E0F31", "a kind below 8 in the extended encoding")]
    [InlineData("0E1731", "an unknown kind")]
    [InlineData("8A010001610000", "request IDs with a sub-key")]
    public void Malformed_encodings_are_refused(string hex, string why, bool valid = false) =>
        RowView.TryDecode(new Version(7, 3), Convert.FromHexString(hex), out _).ShouldBe(valid, why);

    [Fact]
    public void Invalid_versions_are_refused()
    {
        RowView.TryDecode(Version.None, [0x08], out _).ShouldBeFalse();
        RowView.TryDecode(new Version(Version.StampMax + 1, 0), [0x08], out _).ShouldBeFalse();
        RowView.TryDecode(Version.None, [], out RowView absent).ShouldBeTrue();
        absent.IsAbsent.ShouldBeTrue();
    }

    [Fact]
    public void An_explicit_version_must_be_below_max()
    {
        foreach (ulong stamp in new ulong[] { 0, 6, 7, 8 })
        {
            byte[] bytes = [0x11, .. BitConverter.GetBytes(stamp), .. BitConverter.GetBytes(stamp == 0 ? 0UL : 3UL), 0x35];
            RowView.TryDecode(new Version(7, 3), bytes, out _).ShouldBe(stamp == 6, $"stamp {stamp}");
        }
    }

    /// <summary>
    /// If the bytes decode, asserts that the reference model encodes the decoded row to the same bytes.
    /// </summary>
    private static void AssertRefusedOrCanonical(Version max, byte[] bytes)
    {
        if (!RowView.TryDecode(max, bytes, out RowView row) || row.IsAbsent)
            return;
        if (row is { HasRequestIds: true, IsDeleted: true, IsSingleVersion: true })
        {
            // The reference model cannot represent a tombstone with request IDs, so use the real encoder instead.
            using var again = new ByteWriter();
            RowView.TryDecode(max, RowWriter.TombstoneBytes, out RowView tombstone).ShouldBeTrue();
            RowWriter.WithRequestIds(again, tombstone, row.RequestIds);
            again.Written.SequenceEqual(bytes).ShouldBeTrue();
            return;
        }
        var cells = new List<CellModel>();
        foreach (RowCell cell in row.Cells)
            cells.Add(new CellModel(cell.Kind, Text(cell.SubKey), cell.Version, cell.IsTombstone ? null : Text(cell.Value)));
        var model = new RowModel(
            row.BaseVersion.IsNone ? [] : [(row.BaseVersion, row.Head.Attributes.IsNone ? row.Kind : RowKind.Counter)],
            row.ExpiryVersion.IsNone ? [] : [(row.ExpiryVersion, row.ExpiryMs)],
            cells);
        (model with { Item = row.Head.Attributes }).Encode().ShouldBe(new EncodedRow(max, bytes));
    }

    private static byte[] Mutate(byte[] bytes, SeededRandom random)
    {
        var mutated = new List<byte>(bytes);
        for (int change = random.Below(3); change >= 0; change--)
        {
            int at = random.Below(mutated.Count + 1);
            if (random.Chance(0.3))
                mutated.Insert(at, (byte)random.Next());
            else if (at < mutated.Count && random.Chance(0.4))
                mutated.RemoveAt(at);
            else if (at < mutated.Count)
                mutated[at] = random.Chance(0.5) ? (byte)random.Next() : (byte)random.Below(4);
        }
        return [.. mutated];
    }

    private static string Text(ReadOnlySpan<byte> bytes) => System.Text.Encoding.Latin1.GetString(bytes);
}
