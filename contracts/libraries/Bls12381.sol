// SPDX-License-Identifier: MIT
pragma solidity 0.8.37;

import {HashToField} from "./HashToField.sol";

/// @notice A point of G1 in EIP-2537's encoding: two coordinates of 64 bytes.
struct G1Point {
    bytes32 xHi;
    bytes32 xLo;
    bytes32 yHi;
    bytes32 yLo;
}

/// @notice A point of G2 in EIP-2537's encoding: two coordinates of two 64-byte field elements.
struct G2Point {
    bytes32 xc0Hi;
    bytes32 xc0Lo;
    bytes32 xc1Hi;
    bytes32 xc1Lo;
    bytes32 yc0Hi;
    bytes32 yc0Lo;
    bytes32 yc1Hi;
    bytes32 yc1Lo;
}

/// @title BLS12-381 signatures on the EIP-2537 precompiles
/// @notice Public keys in G1, signatures in G2, the proof-of-possession suite of the consensus spec. Points are in the
///         encoding of EIP-2537: each coordinate is a 64-byte big-endian field element, in G2 as (c0, c1); infinity is
///         all zeros.
/// @dev A precompile fails in the same way for a malformed point as for too little gas, and consumes all gas that it
///      was given. Most functions here simply revert then. `isValidKey` and `tryMultiScalarMul` must return `false` for
///      a malformed point, because disputes depend on it. They repeat a failed call with known-good points and the same
///      gas limit, and revert if that fails too. So neither a low gas limit, nor a repricing, nor a missing precompile
///      can make a valid point look invalid.
library Bls12381 {
    /// @notice The precompile failed: a malformed point (not on the curve, not in the subgroup, not canonical) or
    ///         too little gas.
    error PrecompileFailed(address precompile);
    /// @notice The chain does not have this precompile.
    error PrecompileMissing(address precompile);
    /// @notice A key or a signature that is the point at infinity.
    error PointAtInfinity();
    /// @notice The lists of points and scalars are empty, or differ in length.
    error BadPairs(uint256 points, uint256 scalars);

    address private constant G1_ADD = address(0x0b);
    address private constant G1_MSM = address(0x0c);
    address private constant G2_ADD = address(0x0d);
    address private constant PAIRING = address(0x0f);
    address private constant MAP_FP2_TO_G2 = address(0x11);

    // Sizes in the encoding of EIP-2537.
    uint256 private constant FP2_BYTES = 128;
    uint256 private constant G1_BYTES = 128;
    uint256 private constant G2_BYTES = 256;
    uint256 private constant MSM_PAIR_BYTES = 160; // a G1 point and a scalar
    uint256 private constant PAIRING_INPUT_BYTES = 768; // two pairs of a G1 point and a G2 point

    // The top three bits of a compressed point mean: compressed, infinity, and y is the larger of the two roots.
    uint128 private constant FLAGS_SMALLER_Y = 0x80 << 120;
    uint128 private constant FLAGS_LARGER_Y = 0xa0 << 120;
    bytes1 private constant FLAGS_INFINITY = 0xc0;

    /// @dev Caps the gas that a malformed point can burn: three times EIP-2537's undiscounted price of a G1
    ///      multiplication.
    uint256 private constant MAX_GAS_PER_POINT = 36_000;

    /// @dev The field modulus p and (p - 1) / 2, each split into a high and a low word.
    uint256 private constant P_HI = 0x1a0111ea397fe69a4b1ba7b6434bacd7;
    uint256 private constant P_LO = 0x64774b84f38512bf6730d2a0f6b0f6241eabfffeb153ffffb9feffffffffaaab;
    uint256 private constant HALF_P_HI = 0x0d0088f51cbff34d258dd3db21a5d66b;
    uint256 private constant HALF_P_LO = 0xb23ba5c279c2895fb39869507b587b120f55ffff58a9ffffdcff7fffffffd555;

    /// @notice Returns whether `signature` is `publicKey`'s signature on `message`.
    /// @dev One pairing check: e(-G, signature) · e(publicKey, H(message)) = 1. The precompile checks both points'
    ///      subgroups. Reverts on malformed points and on infinity; `false` means two good points that do not match.
    function verify(G1Point memory publicKey, bytes32 message, G2Point memory signature) internal view returns (bool) {
        if (isInfinity(publicKey) || isInfinity(signature)) revert PointAtInfinity();
        // Two pairs of a G1 point (128 bytes) and a G2 point (256 bytes): -G ‖ signature ‖ publicKey ‖ H(message).
        bytes memory pairs = new bytes(PAIRING_INPUT_BYTES);
        G1Point memory generatorNegated = negate(generator());
        uint256 input;
        assembly ("memory-safe") {
            input := add(pairs, 0x20)
            mcopy(input, generatorNegated, G1_BYTES)
            mcopy(add(input, G1_BYTES), signature, G2_BYTES)
            mcopy(add(input, 384), publicKey, G1_BYTES)
        }
        _hashToG2(message, input + 512);
        _call(PAIRING, input, PAIRING_INPUT_BYTES, input, 0x20);
        uint256 result;
        assembly ("memory-safe") {
            result := mload(input)
        }
        return result == 1;
    }

    /// @notice Hashes a message to a point of G2: hash_to_curve of RFC 9380, suite BLS12381G2_XMD:SHA-256_SSWU_RO_,
    ///         under the signatures' tag.
    function hashToG2(bytes32 message) internal view returns (G2Point memory point) {
        uint256 output;
        assembly ("memory-safe") {
            output := point
        }
        _hashToG2(message, output);
    }

    /// @notice Returns whether `key` may be a public key: canonical, on the curve, in the subgroup and not infinity.
    function isValidKey(G1Point memory key) internal view returns (bool valid) {
        if (isInfinity(key)) return false;
        G1Point[] memory points = new G1Point[](1);
        uint256[] memory scalars = new uint256[](1);
        (points[0], scalars[0]) = (key, 1);
        (valid, ) = tryMultiScalarMul(points, scalars);
    }

    /// @notice Returns Σ scalarᵢ · pointᵢ, and whether all points are canonical, on the curve and in the subgroup.
    /// @dev The precompile gets at most a third of the remaining gas, so that enough is left for the control call.
    function tryMultiScalarMul(
        G1Point[] memory points,
        uint256[] memory scalars
    ) internal view returns (bool valid, G1Point memory sum) {
        bytes memory pairs = _pairs(points, scalars);
        uint256 allowance = gasleft() / 3;
        uint256 max = points.length * MAX_GAS_PER_POINT;
        if (allowance > max) allowance = max;
        if (_tryG1(pairs, allowance, sum)) return (true, sum);
        // The control call: if it succeeds with the same gas, the first one failed because of a point.
        G1Point memory good = generator();
        for (uint256 i = 0; i < points.length; ++i) {
            assembly ("memory-safe") {
                mcopy(add(add(pairs, 0x20), mul(i, MSM_PAIR_BYTES)), good, G1_BYTES)
            }
        }
        G1Point memory ignored;
        if (!_tryG1(pairs, allowance, ignored)) revert PrecompileFailed(G1_MSM);
    }

    /// @notice Returns a + b. Reverts on a point that is not on the curve. Does not check the subgroup.
    function add(G1Point memory a, G1Point memory b) internal view returns (G1Point memory sum) {
        uint256 input;
        uint256 output;
        assembly ("memory-safe") {
            input := mload(0x40)
            mstore(0x40, add(input, 256))
            mcopy(input, a, G1_BYTES)
            mcopy(add(input, G1_BYTES), b, G1_BYTES)
            output := sum
        }
        _call(G1_ADD, input, 256, output, G1_BYTES);
    }

    /// @notice Returns scalar · G, for the standard generator G.
    function timesGenerator(uint256 scalar) internal view returns (G1Point memory product) {
        product = generator();
        uint256 input;
        uint256 output;
        assembly ("memory-safe") {
            input := mload(0x40)
            mstore(0x40, add(input, MSM_PAIR_BYTES))
            mcopy(input, product, G1_BYTES)
            mstore(add(input, G1_BYTES), scalar)
            output := product
        }
        _call(G1_MSM, input, MSM_PAIR_BYTES, output, G1_BYTES);
    }

    /// @notice Returns -point, for a point with canonical coordinates.
    function negate(G1Point memory point) internal pure returns (G1Point memory) {
        if (isInfinity(point)) return point;
        (uint256 hi, uint256 lo) = (uint256(point.yHi), uint256(point.yLo));
        unchecked {
            uint256 borrow = lo > P_LO ? 1 : 0;
            return G1Point(point.xHi, point.xLo, bytes32(P_HI - hi - borrow), bytes32(P_LO - lo));
        }
    }

    /// @notice Returns the 48-byte compressed encoding of a G1 point. The caller must validate the point separately.
    function compress(G1Point memory point) internal pure returns (bytes memory) {
        if (isInfinity(point)) return abi.encodePacked(FLAGS_INFINITY, new bytes(47));
        uint128 flags = _isLarger(point.yHi, point.yLo) ? FLAGS_LARGER_Y : FLAGS_SMALLER_Y;
        return abi.encodePacked(uint128(uint256(point.xHi)) | flags, point.xLo);
    }

    /// @notice Returns the 96-byte compressed encoding (c1 before c0) of a G2 point. The caller must validate the point
    ///         separately.
    function compress(G2Point memory point) internal pure returns (bytes memory) {
        if (isInfinity(point)) return abi.encodePacked(FLAGS_INFINITY, new bytes(95));
        bool c1IsZero = point.yc1Hi | point.yc1Lo == 0;
        bool larger = c1IsZero ? _isLarger(point.yc0Hi, point.yc0Lo) : _isLarger(point.yc1Hi, point.yc1Lo);
        uint128 flags = larger ? FLAGS_LARGER_Y : FLAGS_SMALLER_Y;
        return
            abi.encodePacked(
                uint128(uint256(point.xc1Hi)) | flags,
                point.xc1Lo,
                uint128(uint256(point.xc0Hi)),
                point.xc0Lo
            );
    }

    /// @notice Returns the standard generator of G1.
    function generator() internal pure returns (G1Point memory) {
        return
            G1Point(
                0x0000000000000000000000000000000017f1d3a73197d7942695638c4fa9ac0f,
                0xc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bb,
                0x0000000000000000000000000000000008b3f481e3aaa0f1a09e30ed741d8ae4,
                0xfcf5e095d5d00af600db18cb2c04b3edd03cc744a2888ae40caa232946c5e7e1
            );
    }

    /// @notice Returns whether a G1 point is the point at infinity.
    function isInfinity(G1Point memory point) internal pure returns (bool) {
        return point.xHi | point.xLo | point.yHi | point.yLo == 0;
    }

    /// @notice Returns whether a G2 point is the point at infinity.
    function isInfinity(G2Point memory point) internal pure returns (bool) {
        return
            (point.xc0Hi | point.xc0Lo | point.xc1Hi | point.xc1Lo) == 0 &&
            (point.yc0Hi | point.yc0Lo | point.yc1Hi | point.yc1Lo) == 0;
    }

    /// @dev Maps two elements of Fp2 (128 bytes each) to G2, and writes their sum (256 bytes) to the memory address
    ///      `output`.
    function _hashToG2(bytes32 message, uint256 output) private view {
        bytes memory elements = HashToField.twoElements(message);
        bytes memory points = new bytes(512);
        uint256 input;
        uint256 pair;
        assembly ("memory-safe") {
            input := add(elements, 0x20)
            pair := add(points, 0x20)
        }
        _call(MAP_FP2_TO_G2, input, FP2_BYTES, pair, G2_BYTES);
        _call(MAP_FP2_TO_G2, FP2_BYTES + input, FP2_BYTES, G2_BYTES + pair, G2_BYTES);
        _call(G2_ADD, pair, 512, output, G2_BYTES);
    }

    /// @dev Returns whether y > (p - 1) / 2: the sign of a compressed point.
    function _isLarger(bytes32 yHi, bytes32 yLo) private pure returns (bool) {
        (uint256 hi, uint256 lo) = (uint256(yHi), uint256(yLo));
        return hi > HALF_P_HI || (hi == HALF_P_HI && lo > HALF_P_LO);
    }

    /// @dev Returns the input of the G1 multi-scalar multiplication: 128 bytes of point and 32 of scalar each.
    function _pairs(G1Point[] memory points, uint256[] memory scalars) private pure returns (bytes memory pairs) {
        uint256 count = points.length;
        if (count == 0 || count != scalars.length) revert BadPairs(count, scalars.length);
        pairs = new bytes(MSM_PAIR_BYTES * count);
        for (uint256 i = 0; i < count; ++i) {
            G1Point memory point = points[i];
            uint256 scalar = scalars[i];
            assembly ("memory-safe") {
                let at := add(add(pairs, 0x20), mul(i, MSM_PAIR_BYTES))
                mcopy(at, point, G1_BYTES)
                mstore(add(at, G1_BYTES), scalar)
            }
        }
    }

    /// @dev Runs the G1 multi-scalar multiplication with at most `allowance` gas, and writes its result to `sum`.
    function _tryG1(bytes memory pairs, uint256 allowance, G1Point memory sum) private view returns (bool) {
        uint256 input;
        uint256 output;
        assembly ("memory-safe") {
            input := add(pairs, 0x20)
            output := sum
        }
        return _try(G1_MSM, allowance, input, pairs.length, output, G1_BYTES);
    }

    /// @dev Like `_try` with all remaining gas, but reverts on failure.
    function _call(
        address precompile,
        uint256 input,
        uint256 inputSize,
        uint256 output,
        uint256 outputSize
    ) private view {
        if (!_try(precompile, gasleft(), input, inputSize, output, outputSize)) revert PrecompileFailed(precompile);
    }

    /// @dev Calls a precompile with at most `allowance` gas. `input` and `output` are memory addresses. A call to a
    ///      missing precompile succeeds without data, so the size of the response is checked.
    function _try(
        address precompile,
        uint256 allowance,
        uint256 input,
        uint256 inputSize,
        uint256 output,
        uint256 outputSize
    ) private view returns (bool ok) {
        uint256 returned;
        assembly ("memory-safe") {
            ok := staticcall(allowance, precompile, input, inputSize, output, outputSize)
            returned := returndatasize()
        }
        if (ok && returned != outputSize) revert PrecompileMissing(precompile);
    }
}
